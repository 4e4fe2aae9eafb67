//! The shared libraries of a process with their real paths. The dynamic linker's own list has the simulated ones.

use std::iter::successors;

use elf::abi::{DT_DEBUG, DT_NULL, PT_DYNAMIC, PT_PHDR};
use trial_loader::abi::process::{AT_PHDR, AT_PHNUM};
use trial_programs::ProcessView;

use super::packets::xml_text;

/// A damaged list may be a cycle.
const MOST_ENTRIES: usize = 4096;

/// The address of the first `link_map`, which is the program's.
fn first_link_map(view: &ProcessView) -> Option<u64> {
    let (headers, count) = (view.auxiliary(AT_PHDR)?, view.auxiliary(AT_PHNUM)?);
    let p_vaddr = |kind: u32| {
        let mut all = (0..count).map(|nth| headers + 56 * nth);
        view.word(all.find(|it| view.word(*it).is_some_and(|it| it as u32 == kind))? + 16)
    };
    let dynamic = headers.wrapping_sub(p_vaddr(PT_PHDR)?).wrapping_add(p_vaddr(PT_DYNAMIC)?);
    let entries = (dynamic..).step_by(16).map_while(|at| Some((view.word(at)? as i64, view.word(at + 8)?)));
    let (_, r_debug) = entries.take_while(|it| it.0 != DT_NULL).find(|it| it.0 == DT_DEBUG)?;
    view.word(r_debug.wrapping_add(8))
}

pub fn list(view: &ProcessView) -> String {
    let library = |map: u64| {
        let (l_addr, l_ld) = (view.word(map)?, view.word(map + 16)?);
        let name = xml_text(Some(&view.region_at(l_ld)?.path).filter(|it| !it.is_empty())?);
        Some(format!(
            r#"<library name="{name}" lm="{map:#x}" l_addr="{l_addr:#x}" l_ld="{l_ld:#x}" lmid="0x0"/>"#
        ))
    };
    let maps = successors(first_link_map(view), |map| view.word(map.wrapping_add(24)));
    let libraries: String = maps.take(MOST_ENTRIES).skip(1).filter_map(library).collect();
    format!(r#"<library-list-svr4 version="1.0">{libraries}</library-list-svr4>"#)
}
