//! `--with`: the areas that every random cluster has.

use clap::{
    Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches,
    builder::{PossibleValue, PossibleValuesParser},
};

use crate::search::fuzz::{Area, Areas};

const WITH: &str = "with";
/// A hidden flag for `--with transactions`. Users have copies of `deploy/trained/build` that give it.
const TRANSACTIONS: &str = "transactions";

/// The areas that the command line asks for.
pub struct AreaArgs(pub Areas);

impl Args for AreaArgs {
    fn augment_args(command: Command) -> Command {
        let value = |area: &&Area| {
            PossibleValue::new(area.name)
                .help(format!("{} Otherwise one cluster in {}", area.help, area.one_in))
        };
        let with = Arg::new(WITH)
            .long(WITH)
            .help("Give every random cluster these areas, such as zookeeper,quotas. A planted bug asks for its own")
            .value_name("AREAS")
            .value_delimiter(',')
            .value_parser(PossibleValuesParser::new(Area::ALL.iter().map(value)))
            .action(ArgAction::Append);
        let flag = Arg::new(TRANSACTIONS).long(TRANSACTIONS).hide(true).action(ArgAction::SetTrue);
        command.args([with, flag].map(|arg| arg.conflicts_with("files")))
    }

    fn augment_args_for_update(command: Command) -> Command {
        AreaArgs::augment_args(command)
    }
}

impl FromArgMatches for AreaArgs {
    fn from_arg_matches(matches: &ArgMatches) -> Result<AreaArgs, clap::Error> {
        let named =
            matches.get_many::<String>(WITH).into_iter().flatten().filter_map(|name| Area::named(name));
        Ok(AreaArgs(
            named.chain(Area::named(TRANSACTIONS).filter(|_| matches.get_flag(TRANSACTIONS))).collect(),
        ))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = AreaArgs::from_arg_matches(matches)?;
        Ok(())
    }
}
