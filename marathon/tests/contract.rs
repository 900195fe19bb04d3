//! The command lines of the releases in `releases/` still work.

use mesoscloud_support::released::command_line;

#[test]
fn every_command_is_accepted() {
    command_line::assert_accepts_released(env!("CARGO_BIN_EXE_mesoscloud-marathon").as_ref());
}
