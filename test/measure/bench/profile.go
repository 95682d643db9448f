package main

import (
	"log"
	"os"
	"os/signal"
	"runtime/pprof"
	"sync"
	"syscall"
)

// If this variable is set, each child writes a CPU profile to the file that it names, with the
// child's role added. The profile ends when the child gets SIGUSR1 or returns. The child then
// also writes a profile of its allocations, with the ending ".allocs".
func init() {
	name := os.Getenv("SCAGENT_BENCH_PROFILE")
	if name == "" || os.Getenv(roleVar) == "" {
		return
	}
	f, err := os.Create(name + "." + os.Getenv(roleVar))
	if err != nil {
		return
	}
	pprof.StartCPUProfile(f)
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGUSR1)

	endProfile = sync.OnceFunc(func() {
		pprof.StopCPUProfile()
		f.Close()
		if err := writeAllocations(f.Name() + ".allocs"); err != nil {
			log.Print(err)
		}
	})
	go func() { <-c; endProfile() }()
}

// endProfile writes the profiles, if there are any.
var endProfile = func() {}

func writeAllocations(path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return pprof.Lookup("allocs").WriteTo(f, 0)
}
