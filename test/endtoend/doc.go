// Package endtoend tests whole clusters of real processes. It exports nothing. The tests are one
// package, because each further one would be linked and would build the program again.
//
// # Labs
//
// A test creates a lab (package hosts): hosts that are network namespaces, each with its own /run
// and /var/lib, connected by bridges. Agents are real processes of the program, which is built once
// per test run. The tests use them as people do, through commands, and check output and exit
// status.
//
// The hosts of a lab share root's default secret, so their agents form a secured pool without any
// flag. The hosts from lab.strangers have a secret each, and those of lab.open run with
// SCAGENT_OPEN=true. No host sees the machine's /etc/scagent.
//
// Namespaces have no names. Each lives as long as a process that the test starts for it, and that
// process ends with the test, even if the test is killed. The tests change nothing on the machine,
// so they can run at the same time as each other and as an agent of the machine.
//
// Labs need Linux, ip and the rights to mount and to make networks; some tests need more. A test that lacks
// something logs that and is skipped. With SCAGENT_TEST_NO_SKIP=1, as in the gate, it fails instead.
//
// # Attackers
//
// An attacker is the test program itself, started again on a host of the lab, with orders in its
// environment (attack_test.go). It attacks for a limited time and at limited rates, reports what it
// did, and ends by itself. The data that it received is kept for the test. There is one file for
// each kind of attack. Pools are attacked for a minute.
//
// # Time
//
// Tests do not sleep to give an event time to happen. They wait for a line that an agent prints,
// wait for a command to end, or check repeatedly until a deadline. Promised times are measured and
// logged.
package endtoend
