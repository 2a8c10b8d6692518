//! Safe deserialization of imbl collections.
//!
//! imbl's own deserializer allocates memory for the number of entries that the sender states, so a
//! few bytes could exhaust the memory. Serde's vectors grow only as entries are read.

/// Serializes an [`imbl::OrdMap`]. Use with `#[serde(with = "...")]`.
pub mod map {
    use imbl::OrdMap;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    /// Serializes the map as a list of pairs.
    ///
    /// # Errors
    /// The error of the serializer.
    pub fn serialize<K, V, S>(map: &OrdMap<K, V>, to: S) -> Result<S::Ok, S::Error>
    where
        K: Ord + Clone + Serialize,
        V: Clone + Serialize,
        S: Serializer,
    {
        to.collect_seq(map.iter())
    }

    /// Deserializes a list of pairs in any order.
    ///
    /// # Errors
    /// The error of the deserializer.
    pub fn deserialize<'de, K, V, D>(from: D) -> Result<OrdMap<K, V>, D::Error>
    where
        K: Ord + Clone + Deserialize<'de>,
        V: Clone + Deserialize<'de>,
        D: Deserializer<'de>,
    {
        Vec::<(K, V)>::deserialize(from).map(|entries| entries.into_iter().collect())
    }
}

/// Serializes an [`imbl::OrdSet`]. Use with `#[serde(with = "...")]`.
pub mod set {
    use imbl::OrdSet;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    /// Serializes the set as a list.
    ///
    /// # Errors
    /// The error of the serializer.
    pub fn serialize<T, S>(set: &OrdSet<T>, to: S) -> Result<S::Ok, S::Error>
    where
        T: Ord + Clone + Serialize,
        S: Serializer,
    {
        to.collect_seq(set.iter())
    }

    /// Deserializes a list in any order.
    ///
    /// # Errors
    /// The error of the deserializer.
    pub fn deserialize<'de, T, D>(from: D) -> Result<OrdSet<T>, D::Error>
    where
        T: Ord + Clone + Deserialize<'de>,
        D: Deserializer<'de>,
    {
        Vec::<T>::deserialize(from).map(|entries| entries.into_iter().collect())
    }
}

/// Serializes an [`imbl::Vector`]. Use with `#[serde(with = "...")]`.
pub mod list {
    use imbl::Vector;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    /// Serializes the vector as a list.
    ///
    /// # Errors
    /// The error of the serializer.
    pub fn serialize<T, S>(list: &Vector<T>, to: S) -> Result<S::Ok, S::Error>
    where
        T: Clone + Serialize,
        S: Serializer,
    {
        to.collect_seq(list.iter())
    }

    /// Deserializes a list and keeps its order.
    ///
    /// # Errors
    /// The error of the deserializer.
    pub fn deserialize<'de, T, D>(from: D) -> Result<Vector<T>, D::Error>
    where
        T: Clone + Deserialize<'de>,
        D: Deserializer<'de>,
    {
        Vec::<T>::deserialize(from).map(Vector::from)
    }
}

#[cfg(test)]
mod tests {
    use imbl::{OrdMap, OrdSet, Vector};
    use serde::{Deserialize, Serialize};

    use crate::error::WireError;
    use crate::wire::codec;

    #[derive(Debug, PartialEq, Serialize, Deserialize)]
    struct Collections {
        #[serde(with = "super::map")]
        map: OrdMap<u64, u8>,
        #[serde(with = "super::set")]
        set: OrdSet<u64>,
        #[serde(with = "super::list")]
        list: Vector<u64>,
    }

    #[test]
    fn collections_survive_encoding_and_decoding() {
        let collections = Collections {
            map: [(3_u64, 1_u8), (1, 2)].into_iter().collect(),
            set: [9_u64, 8].into_iter().collect(),
            list: Vector::from(vec![7, 3]),
        };
        assert_eq!(
            codec::decode::<Collections, 1024>(&codec::encode(&collections)),
            Ok(collections)
        );
    }

    #[test]
    fn a_false_length_does_not_allocate_memory() {
        // The largest length that bincode can encode, without any entries.
        let bytes = [&[253_u8][..], &u64::MAX.to_le_bytes()].concat();
        assert_eq!(
            codec::decode::<Collections, 1024>(&bytes),
            Err(WireError::Malformed)
        );
    }
}
