//! The query of a request. It has two parts:
//!
//! - What one handler reads is a type of its route, declared with [`route_query`]. The fields of
//!   that type are also its description.
//! - The [`RequestOptions`] say how a request is carried out. The router and the access to regions
//!   obey them for all routes.

pub(crate) mod field;
mod options;
pub(crate) mod parameter;
pub(crate) mod read_start;
mod text;

pub(crate) use self::options::RequestOptions;
use self::parameter::Parameter;
pub(crate) use self::text::QueryText;
use crate::api_error::ApiError;

/// The query that a handler reads.
pub(crate) trait RouteQuery: Sized + Send + Sync + 'static {
    /// The description of each field.
    const PARAMETERS: &[Parameter];

    fn parse(text: &QueryText<'_>) -> Result<Self, ApiError>;
}

/// Declares a struct that is a [`RouteQuery`]. Each field names its parameter in [`field`], which
/// must have the same type.
macro_rules! route_query {
    ($(#[$meta:meta])* $visibility:vis struct $name:ident { $($field:ident: $type:ty = $parameter:ident,)+ }) => {
        $(#[$meta])*
        $visibility struct $name {
            $($visibility $field: $type,)+
        }

        impl $crate::query::RouteQuery for $name {
            const PARAMETERS: &[$crate::query::parameter::Parameter] = &[$($crate::query::field::$parameter.parameter),+];

            fn parse(text: &$crate::query::QueryText<'_>) -> Result<Self, $crate::api_error::ApiError> {
                Ok($name { $($field: $crate::query::field::$parameter.read(text)?,)+ })
            }
        }
    };
}
pub(crate) use route_query;
