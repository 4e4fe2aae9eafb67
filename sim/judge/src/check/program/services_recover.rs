//! Does each service accept requests again after the faults? (`P-recover`)

use super::{Check, declare};

declare! {
    safety(services_recover, "P-recover").only_with_programs();
    about "After the faults, the program behind an `http_client` accepts new requests again, and a restarted program passes its probe again.";
    needs [WholeRun ProgramWork NewInput];
    judged_by Check: ServicesRecover;
    leads_to [];
    relies_on Nothing;
    finds ServiceStaysBroken "the service {detail} stays broken";
    finds ServiceStaysHalfBroken "the service {detail} stays half broken";
}

/// The guests report the violations, because they send the requests: see `sim/guests/src/programs/recovery/`.
struct ServicesRecover;

impl Check for ServicesRecover {}
