package home

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/scagent/scagent/test/harness/suite"
)

// An agent that is started on a full disk can be found, and records its owner when there is room.
func TestClaimOnFullDisk(t *testing.T) {
	suite.Requires(t, suite.Mounts)
	e := testEnv(t)
	disk := e.Root + "/user/scagent"
	if err := unix.Mount("home-test", disk, "tmpfs", 0, "size=64k,mode=700,uid=1000"); err != nil {
		t.Fatalf("mount a tmpfs: %v", err)
	}
	t.Cleanup(func() { unix.Unmount(disk, unix.MNT_DETACH) })
	o := Options{Env: e, StateDir: disk + "/state", Owner: &Owner{Cluster: "before"}}
	claim(t, o).Release()
	if err := os.WriteFile(disk+"/fill", make([]byte, 64<<10), 0o600); err == nil {
		t.Fatal("the disk is not full")
	}

	o.Owner = &Owner{Cluster: "now"}
	h := claim(t, o)
	l, err := h.Listen()
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := h.Announce(Announcement{Name: "n1"}); err != nil {
		t.Fatal(err)
	}
	if a, err := e.Find(); err != nil || a.Socket != h.Socket {
		t.Errorf("on the full disk Find = %+v, %v", a, err)
	}
	if made, err := h.Mend(); made || err != nil {
		t.Errorf("on the full disk Mend = %v, %v", made, err)
	}
	os.Remove(disk + "/fill")
	if made, err := h.Mend(); !made || err != nil {
		t.Errorf("with room Mend = %v, %v", made, err)
	}
	if a, err := e.Find(); err != nil || a.Name != "n1" {
		t.Errorf("with room Find = %+v, %v", a, err)
	}
	if was, _ := ReadOwner(h.StateDir); was != *o.Owner {
		t.Errorf("with room the owner is %+v", was)
	}
}
