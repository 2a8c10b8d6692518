//! Selects records, and lists the selected keys of a table page by page.

use hivemind_records::{Query, ReadStart, Revision, StreamName, Subject, SubjectFilter};

use crate::Records;

/// The records of a stream or table that a reader wants.
#[derive(Clone, Debug)]
pub struct RecordSelection {
    pub(crate) stream: StreamName,
    pub(crate) filter: SubjectFilter,
    pub(crate) prefix: String,
    after: Option<Subject>,
}

impl RecordSelection {
    /// All records that the filter selects.
    pub fn new(stream: StreamName, filter: SubjectFilter) -> Self {
        RecordSelection {
            stream,
            filter,
            prefix: String::new(),
            after: None,
        }
    }

    /// Only the keys that start with this text.
    #[must_use]
    pub fn with_prefix(self, prefix: &str) -> Self {
        RecordSelection {
            prefix: prefix.to_owned(),
            ..self
        }
    }

    /// Only the keys that are sorted after this one.
    #[must_use]
    pub fn after_key(self, after: Option<Subject>) -> Self {
        RecordSelection { after, ..self }
    }

    /// The narrowest filter for all keys with a prefix. A query for changes has no prefix, so
    /// without it each write would wake the reader.
    pub fn filter_for_prefix(prefix: &str) -> SubjectFilter {
        const MAX_FOLDER_BYTES: usize = 512;
        // The part after the last slash may be incomplete.
        let folders = prefix
            .rmatch_indices('/')
            .filter(|(end, _)| *end <= MAX_FOLDER_BYTES)
            .map(|(end, _)| &prefix[..end]);
        folders
            .filter(|folder| Subject::key(&format!("{folder}/x")).is_ok())
            .find_map(|folder| SubjectFilter::new(&format!("{folder}/>")).ok())
            .unwrap_or_else(SubjectFilter::all)
    }

    /// The longest text with which all selected keys start. `None` if the filter names one key,
    /// which a region refuses instead of omitting it.
    pub(crate) fn common_prefix(&self) -> Option<&str> {
        let of_filter = self.filter.prefix('/');
        if of_filter == self.filter.as_str() {
            None
        } else if of_filter.len() > self.prefix.len() {
            Some(of_filter)
        } else {
            Some(&self.prefix)
        }
    }

    pub(crate) fn changes(&self, from: ReadStart, limit: u32, wait: bool) -> Query {
        Query::Records {
            stream: self.stream.clone(),
            filter: self.filter.clone(),
            from,
            limit,
            wait,
        }
    }

    /// Whether the reader wants a subject that has passed the filter.
    pub(crate) fn includes(&self, subject: &Subject) -> bool {
        subject.as_str().starts_with(&self.prefix)
            && self.after.as_ref().is_none_or(|after| subject > after)
    }
}

/// The progress of a list of keys. The caller sends each [query](KeyPages::next_query), and passes the
/// response to [`KeyPages::advance`].
#[derive(Clone, Debug)]
pub struct KeyPages {
    remaining: RecordSelection,
    through: Option<Revision>,
    is_complete: bool,
}

impl KeyPages {
    /// A list before its first page.
    pub fn new(selection: RecordSelection) -> Self {
        KeyPages {
            remaining: selection,
            through: None,
            is_complete: false,
        }
    }

    /// The query for the next page, with at most `limit` keys.
    pub fn next_query(&self, limit: u32) -> Query {
        let RecordSelection {
            stream,
            filter,
            prefix,
            after,
        } = self.remaining.clone();
        Query::Newest {
            stream,
            filter,
            prefix,
            after,
            limit,
        }
    }

    /// Moves past a page.
    pub fn advance(&mut self, page: &Records) {
        if let Some(last) = page.records.last() {
            self.remaining.after = Some(last.subject.clone());
        }
        // A later page can be from a replica that is behind.
        self.through = Some(
            self.through
                .map_or(page.through, |through| through.min(page.through)),
        );
        self.is_complete = !page.has_more;
    }

    /// Whether the last page has arrived.
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }

    /// All pages contain the changes up to this revision. `None` before the first page.
    pub fn through(&self) -> Option<Revision> {
        self.through
    }
}
