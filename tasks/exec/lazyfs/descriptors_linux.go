package lazyfs

import (
	"sync"

	"golang.org/x/sys/unix"
)

// descriptors keeps one file descriptor for each open content, however many processes use it. It is
// safe for concurrent use.
type descriptors struct {
	mu     sync.Mutex // not held while a content is being downloaded
	byHash map[string]*descriptor
}

type descriptor struct{ fd, users int }

// acquire returns the shared descriptor of a content. If the content is not open yet, it calls open without holding the lock.
// After a success, the caller must call release.
func (ds *descriptors) acquire(hash string, open func() (int, error)) (fd int, err error) {
	ds.mu.Lock()
	defer ds.mu.Unlock()

	if ds.byHash[hash] == nil {
		ds.mu.Unlock()
		fd, err = open()
		ds.mu.Lock()

		switch {
		case err != nil:
			return 0, err
		case ds.byHash[hash] != nil: // another thread was faster
			unix.Close(fd)
		default:
			ds.byHash[hash] = &descriptor{fd: fd}
		}
	}

	d := ds.byHash[hash]
	d.users++
	return d.fd, nil
}

func (ds *descriptors) release(hash string) {
	ds.mu.Lock()
	defer ds.mu.Unlock()

	d := ds.byHash[hash]
	if d.users--; d.users == 0 {
		unix.Close(d.fd)
		delete(ds.byHash, hash)
	}
}
