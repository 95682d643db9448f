// Package scale runs large pools of busy agents in simulated time, and counts the traffic of each host.
//
//	SCAGENT_TEST_LONG=1 go test -tags integration ./test/scale -v -timeout 2h -scale.hosts 10,100,1000
//
// All agents run in one process, on agent/port/memnet, in a synctest bubble. They have a secret and
// a state directory each.
// The first host is the seed and submits all tasks. A tenth of the hosts are bystanders: members without a part in
// the work. The others are workers with four slots.
//
// Each pool goes through the phases of phases_test.go, such as a rolling restart and a power cut. The test prints a
// row for each phase, and fails if a task is lost, a running host is declared dead, or traffic grows too fast.
//
// Computing takes no simulated time, so no host is ever overloaded. The simulation has no multicast, and workers
// report no load. A thousand hosts need about 10 GiB of memory. With TMPDIR on a tmpfs the state directories do not
// wait for a disk.
package scale
