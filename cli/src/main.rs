//! Everything is in the library, so that it is compiled once for this program and for its statically linked copy.

fn main() -> std::process::ExitCode {
    kubectl_mesos::main()
}
