//! Splits a query into its parameters.

use std::borrow::Cow;

use hivemind_api::model::ApiErrorKind;
use hivemind_core::printable::join_or;

use super::parameter::Parameter;
use crate::api_error::ApiError;

/// The decoded values of a query. The route supports each of its parameters, and none is repeated.
pub(crate) struct QueryText<'a> {
    values: Vec<(&'static Parameter, Cow<'a, str>)>,
}

impl<'a> QueryText<'a> {
    /// `described` has all parameters of the route.
    pub(crate) fn split(
        query: &'a str,
        described: impl Iterator<Item = &'static Parameter> + Clone,
    ) -> Result<Self, ApiError> {
        let supported = described.filter(|parameter| parameter.is_in_query());
        let mut text = QueryText { values: Vec::new() };
        for (name, value) in form_urlencoded::parse(query.as_bytes()) {
            let Some(parameter) = supported.clone().find(|parameter| parameter.name == name) else {
                return Err(unsupported(
                    &name,
                    supported.map(|parameter| parameter.name).collect(),
                ));
            };
            if text.value_of(parameter).is_some() {
                return Err(bad_query(format!(
                    "the parameter `{name}` is repeated; send it once"
                )));
            }
            text.values.push((parameter, value));
        }
        Ok(text)
    }

    /// The name is not enough to find a value: `after`, for example, is a key for one route and a
    /// revision for another.
    fn value_of(&self, wanted: &Parameter) -> Option<&str> {
        let (_, value) = self
            .values
            .iter()
            .find(|(parameter, _)| *parameter == wanted)?;
        Some(value)
    }

    /// Parses a parameter, if the client has sent it. The error of `parse` continues a sentence
    /// that starts with the name.
    pub(super) fn parse<T>(
        &self,
        parameter: &Parameter,
        parse: fn(&str) -> Result<T, String>,
    ) -> Result<Option<T>, ApiError> {
        let Some(value) = self.value_of(parameter) else {
            return Ok(None);
        };
        match parse(value) {
            Ok(parsed) => Ok(Some(parsed)),
            Err(fault) if fault.starts_with(':') => {
                Err(bad_query(format!("`{}`{fault}", parameter.name)))
            }
            Err(fault) => Err(bad_query(format!("`{}` {fault}", parameter.name))),
        }
    }
}

/// The fault of a value for which another parser has a whole sentence.
pub(super) fn because(error: impl std::fmt::Display) -> String {
    format!(": {error}")
}

fn unsupported(name: &str, supported: Vec<&str>) -> ApiError {
    let supported = join_or(&supported, ", ", "none");
    bad_query(format!(
        "this path does not support the parameter `{name}`; it supports {supported}"
    ))
}

fn bad_query(detail: String) -> ApiError {
    ApiError::new(ApiErrorKind::BadQuery, detail)
}
