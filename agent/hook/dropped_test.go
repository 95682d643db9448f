//go:build linux

package hook_test

import "testing"

func TestCloseLogsWaitingEvents(t *testing.T) {
	r := newRestartable(t)
	f := r.start(3, appendTo("started")+"; exec sleep 1000")
	r.await(f, "started", "e.1")
	f.Close()

	f.wantCount("dropped a waiting event", 2)
	f.wantCount(`event="e.2"`, 1)
	f.wantCount(`event="e.3"`, 1)
	f.wantCount("total=", 0)
}

func TestCloseCountsLongBacklog(t *testing.T) {
	r := newRestartable(t)
	f := r.start(500, appendTo("started")+"; exec sleep 1000")
	r.await(f, "started", "e.1")
	f.Close()

	f.wantCount("dropped a waiting event", 10)
	f.wantCount("total=499", 1)
}
