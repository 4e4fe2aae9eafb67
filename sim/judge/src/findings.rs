//! The ways in which a check can fail, and the macro with which a check declares them.
//!
//! A bucket is a group of similar failures. Users know it by a name such as `no_duplicates/3f7a`. The four digits are a
//! hash of the finding's pattern and labels. Never change these, or known buckets get other names. They stay the same when a
//! report is reworded. A new finding needs a pattern that no other finding of its check has, and no labels.
//!
//! `{node}`, `{partition}`, `{group}` and `{detail}` stand for the fields of [`Violation`](super::Violation) with these
//! names.

use std::fmt;

use trial_model::event::EventKind;

use super::mistake::Mistake;

/// A way in which a check can fail. Each check declares its own: `Finding::TruncatesCommitted`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Finding(pub(crate) &'static FindingInfo);

#[derive(PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct FindingInfo {
    pub(crate) name: &'static str,
    pub(crate) check: &'static str,
    pub(crate) pattern: &'static str,
    pub(crate) labels: &'static [&'static str],
    pub(crate) mistake: Option<Mistake>,
    /// The last event of these kinds is the decision.
    pub(crate) decided: &'static [EventKind],
    pub(crate) rule: Option<&'static str>,
    pub(crate) formerly: &'static [&'static str],
}

impl Finding {
    /// The name of the check that reports it.
    pub const fn check(self) -> &'static str {
        self.0.check
    }

    /// The frozen text that names its bucket, with placeholders.
    pub const fn pattern(self) -> &'static str {
        self.0.pattern
    }

    /// The frozen labels that name its bucket.
    pub const fn labels(self) -> &'static [&'static str] {
        self.0.labels
    }

    /// The wrong decision that it shows, unless the evidence of a violation names another.
    pub const fn mistake(self) -> Option<Mistake> {
        self.0.mistake
    }

    /// The rule that the decision breaks, if it is always the same.
    pub const fn rule(self) -> Option<&'static str> {
        self.0.rule
    }

    /// The names that its cause has in lists of known failures from earlier versions.
    pub const fn former_names(self) -> &'static [&'static str] {
        self.0.formerly
    }
}

impl fmt::Debug for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.name)
    }
}

/// Declares a check: `INFO`, the `Check` or `Inspect` that judges, the checks that can fail because it does, and its findings.
/// [`needs`](super::needs::Need) names its evidence. [`relies_on`](super::scene::ReliesOn) limits which lost metadata excuses it.
///
/// A finding has a name, a pattern and labels. `as` names the wrong decision that it shows, `at` the kinds of event of which
/// the last one is that decision, and `but` the rule that it breaks. Without `at`, the decision is the event that the check
/// heard. A violation can overrule all three: see [`Evidence`](super::evidence::Evidence).
macro_rules! declare {
    (@some) => { None };
    (@some $it:expr) => { Some($it) };
    (
        $kind:ident($name:ident $(, $code:literal)?) $(.$with:ident($($argument:expr)?))*;
        about $about:literal;
        $(needs [$($need:ident)*];)?
        $(judged_by $watch:ident: $judge:expr;)?
        leads_to [$($effect:ident)*];
        $(relies_on $metadata:ident;)?
        $(finds $finding:ident $pattern:literal $([$($label:literal)*])?
            $(as $mistake:ident $(at [$($event:ident)*])? $(but $rule:literal)?)? $(formerly $($former:literal)*)?;)*
    ) => {
        pub(crate) const INFO: $crate::check::CheckInfo =
            $crate::scene::$kind(stringify!($name), $($code,)? $about)$(.$with($($argument)?))*
                $($(.needing($crate::check::Need::$need))*)?;

        pub(crate) const DECLARED: $crate::scene::Declared = $crate::scene::Declared {
            info: INFO,
            leads_to: &[$(super::$effect::INFO.name),*],
            relies_on: declare!(@some $($crate::scene::ReliesOn::$metadata)?),
            findings: &[$($crate::check::Finding::$finding),*],
        };

        $(pub(crate) fn check() -> Box<dyn $watch> {
            Box::new($judge)
        })?

        #[allow(non_upper_case_globals, reason = "findings read like the variants of an enum")]
        impl $crate::check::Finding {
            $(
                #[doc = concat!("`", stringify!($name), "`: ", $pattern)]
                pub const $finding: Self = Self(&$crate::findings::FindingInfo {
                    name: stringify!($finding),
                    check: stringify!($name),
                    pattern: $pattern,
                    labels: &[$($($label),*)?],
                    mistake: declare!(@some $($crate::check::Mistake::$mistake)?),
                    decided: &[$($($(trial_model::event::EventKind::$event),*)?)?],
                    rule: declare!(@some $($($rule)?)?),
                    formerly: &[$($($former),*)?],
                });
            )*
        }
    };
}
pub(crate) use declare;
