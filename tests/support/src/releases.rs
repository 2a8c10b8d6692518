//! The list of the releases in `tests/released` that share their tests. `96024b3` is converted, and has tests of its own.

/// Repeats items in a module for each release. There, `commit!()` is the name of its folder.
///
/// `since a46b41d6:` before the items leaves out the earlier releases. Add a new release to that rule.
#[macro_export]
macro_rules! for_each_release {
    (@module $commit:ident $($item:item)*) => {
        mod $commit {
            macro_rules! commit {
                () => { stringify!($commit) };
            }
            $($item)*
        }
    };
    (since a46b41d6: $($item:item)*) => {
        $crate::for_each_release!(@module a46b41d6 $($item)*);
    };
    ($($item:item)*) => {
        $crate::for_each_release!(@module f1457315 $($item)*);
        $crate::for_each_release!(@module f96f4a33 $($item)*);
        $crate::for_each_release!(since a46b41d6: $($item)*);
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
