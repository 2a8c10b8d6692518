//! The list of the releases in `tests/released` that share their tests. `96024b3` is converted, and
//! has tests of its own.

/// Repeats items in a module for each release. There, `commit!()` is the name of its folder.
///
/// `since "COMMIT":` before the items leaves out the earlier releases. Add a new release to the
/// rule of the latest commit. If a commit begins with a digit, its module needs a prefix.
#[macro_export]
macro_rules! for_each_release {
    (@module $module:ident $commit:literal $($item:item)*) => {
        mod $module {
            macro_rules! commit {
                () => { $commit };
            }
            $($item)*
        }
    };
    (since "5a38b83d": $($item:item)*) => {
        $crate::for_each_release!(@module commit_5a38b83d "5a38b83d" $($item)*);
    };
    (since "a46b41d6": $($item:item)*) => {
        $crate::for_each_release!(@module a46b41d6 "a46b41d6" $($item)*);
        $crate::for_each_release!(since "5a38b83d": $($item)*);
    };
    ($($item:item)*) => {
        $crate::for_each_release!(@module f1457315 "f1457315" $($item)*);
        $crate::for_each_release!(@module f96f4a33 "f96f4a33" $($item)*);
        $crate::for_each_release!(since "a46b41d6": $($item)*);
    };
}

/// Makes a test for each release from each of these functions, which take its commit.
#[macro_export]
macro_rules! test_each_release {
    ($($test:ident),+ $(,)?) => {
        $crate::for_each_release! {
            $(
                #[test]
                fn $test() {
                    super::$test(commit!());
                }
            )+
        }
    };
}
