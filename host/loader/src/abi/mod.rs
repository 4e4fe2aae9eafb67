//! Linux's constants, by Linux's names. The loader is compiled without dependencies, so it has its own copy. The unit
//! tests do not compile unless each constant has the value that `linux-raw-sys` gives it.

/// Defines constants: `general: u64 { O_CREAT 0o100 }` has the module of `linux-raw-sys`, our type, names and values.
macro_rules! constants {
    ($($($module:ident)::+: $type:ty { $($name:ident $value:literal)* })*) => {$(
        $(pub const $name: $type = $value;)*

        #[cfg(all(test, target_os = "linux", target_arch = "x86_64"))]
        const _: () = {
            use linux_raw_sys::$($module)::+ as linux;
            $(assert!($name as i128 == linux::$name as i128, stringify!($name));)*
        };
    )*};
}

pub mod nr;
pub mod errno;
pub mod files;
pub mod io;
pub mod process;
pub mod threads;
