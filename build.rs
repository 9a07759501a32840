//! Links two constructors for glibc into the program, however that is built.

use std::env::var;

fn main() {
    println!("cargo::rerun-if-changed=src/allocator.c");
    println!("cargo::rerun-if-changed=src/static_names.c");
    let has = |name, wanted| var(name).is_ok_and(|all| all.split(',').any(|one| one == wanted));
    if !has("CARGO_CFG_TARGET_ENV", "gnu") {
        return;
    }
    // The C compiler is the linker. Nothing refers to a constructor, so it would be dropped from a library.
    let package = var("CARGO_MANIFEST_DIR").unwrap_or_default();
    println!("cargo::rustc-link-arg-bins={package}/src/allocator.c");
    println!("cargo::rustc-link-arg-bins=-fPIE");
    if has("CARGO_CFG_TARGET_FEATURE", "crt-static") {
        println!("cargo::rustc-link-arg-bins={package}/src/static_names.c");
        println!(
            "cargo::rustc-link-arg-bins=-Wl,--undefined=__nss_configure_lookup,--undefined=mallopt"
        );
    }
}
