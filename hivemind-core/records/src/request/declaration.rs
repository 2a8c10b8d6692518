//! What the declaration of a request states, and the macro that turns a list of them into code.

use hivemind_types::wire::grants::Right;

use crate::model::StreamName;

/// The permission that the sender of a request needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NeededRight<'a> {
    /// This permission on a stream, or on the keys that the request names.
    On(&'a StreamName, Right),
    /// The code that admits or responds to the request decides.
    OwnRules,
    /// Only the leader proposes it.
    Leader,
}

/// Declares an enum of requests, and a struct for each variant that implements
/// [`Request`](super::Request).
///
/// `wire` is a byte that identifies the request in its enum, or `codec` if that module has its
/// bytes. Without `rules`, it works under all [`Rules`](super::Rules). The values after `wire` can
/// use the fields.
macro_rules! requests {
    (
        $(#[$kind_doc:meta])*
        enum $Kind:ident, retry: $Retry:ty;
        $(
            $(#[$doc:meta])*
            $Name:ident { $($field:ident: $Type:ty),* $(,)? } -> $Reply:ty {
                wire: $wire:tt, $(rules: $rules:expr,)? right: $right:expr, retry: $retry:expr $(,)?
            }
        )*
    ) => {
        $(#[$kind_doc])*
        #[derive(Clone, Debug, PartialEq, Eq)]
        #[allow(missing_docs, reason = "the comment of a request explains its fields")]
        pub enum $Kind {
            $($(#[$doc])* $Name { $($field: $Type),* },)*
        }

        #[allow(unused_variables, reason = "a declaration uses only some of its fields")]
        impl $Kind {
            /// The rules that a region needs for it.
            pub fn rules(&self) -> $crate::request::Rules {
                match self { $($Kind::$Name { $($field),* } => requests!(@rules $($rules)?),)* }
            }

            /// Its rule for retries.
            pub fn retry(&self) -> $Retry {
                match self { $($Kind::$Name { $($field),* } => $retry,)* }
            }

            pub(crate) fn needed_right(&self) -> $crate::request::NeededRight<'_> {
                match self { $($Kind::$Name { $($field),* } => $right,)* }
            }

            /// The marker, its number and its fields. `None` if the codec has its bytes.
            pub(crate) fn encode_numbered(&self, marker: u8) -> Option<Vec<u8>> {
                match self { $($Kind::$Name { $($field),* } => requests!(@encode $wire, marker, $($field)*),)* }
            }

            /// `None` if no request has this number and these fields.
            pub(crate) fn decode_numbered(number: u8, fields: &[u8]) -> Option<Self> {
                $(requests!(@decode $wire, number, fields, $Kind::$Name, $($field)*);)*
                None
            }
        }

        const _: () = assert!($crate::request::declaration::are_distinct(&[$(requests!(@number $wire)),*]), "two requests have the same number");

        $(
            $(#[$doc])*
            #[derive(Clone, Debug)]
            #[allow(missing_docs, reason = "the comment of a request explains its fields")]
            pub struct $Name { $(pub $field: $Type),* }

            impl From<$Name> for $Kind {
                fn from($Name { $($field),* }: $Name) -> Self {
                    $Kind::$Name { $($field),* }
                }
            }

            impl $crate::request::Request for $Name {
                type Reply = $Reply;

                fn typed_reply(reply: $crate::request::Reply) -> Option<$Reply> {
                    requests!(@reply $wire, reply)
                }
            }
        )*
    };

    (@rules) => { $crate::request::Rules::First };
    (@rules $rules:expr) => { $rules };

    (@number codec) => { None };
    (@number $number:literal) => { Some($number) };

    (@encode codec, $($unused:tt)*) => { None };
    (@encode $number:literal, $marker:ident, $($field:ident)*) => {
        Some(hivemind_types::wire::codec::encode_exact(&([$marker, $number], $($field,)*)))
    };

    (@decode codec, $($unused:tt)*) => {};
    (@decode $number:literal, $found:ident, $fields:ident, $Kind:ident::$Name:ident, $($field:ident)*) => {
        if $found == $number {
            let ($($field,)*) = hivemind_types::wire::codec::decode::<_, { $crate::model::MAX_COMMAND_BYTES }>($fields).ok()?;
            return Some($Kind::$Name { $($field),* });
        }
    };

    (@reply codec, $reply:ident) => { $crate::request::FromReply::from_reply($reply) };
    (@reply $number:literal, $reply:ident) => { $reply.decode() };
}

pub(crate) use requests;

/// Whether no number occurs twice.
pub(crate) const fn are_distinct(mut numbers: &[Option<u8>]) -> bool {
    let mut is_used = [false; 256];
    while let [first, rest @ ..] = numbers {
        if let Some(number) = *first {
            if is_used[number as usize] {
                return false;
            }
            is_used[number as usize] = true;
        }
        numbers = rest;
    }
    true
}
