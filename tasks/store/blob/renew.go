package blob

import (
	"context"
	"io"
	"time"
)

// PutCached stores a blob that later submissions may use again. The blob is kept for Grace, and
// after that for as long as the cache has space, like a fetched blob.
func (s *Store) PutCached(ctx context.Context, r io.Reader, limit int64) (hash string, size int64, err error) {
	hash, size, err = s.put(ctx, r, limit, &entry{verified: true, cached: true, holds: 1})
	if err != nil {
		return "", 0, err
	}

	time.AfterFunc(s.grace, func() { s.Release(hash) })
	return hash, size, nil
}

// Renew keeps a blob for another Grace, for a caller that is about to use it in a task. It returns
// the same errors as Get.
func (s *Store) Renew(hash string) (size int64, err error) {
	f, size, err := s.Get(hash)
	if err != nil {
		return 0, err
	}
	f.Close()

	if err := s.Hold(hash); err != nil {
		return 0, err
	}
	time.AfterFunc(s.grace, func() { s.Release(hash) })
	return size, nil
}

// PutRetained stores a file that later jobs may send again. It works like Put, but when the blob
// would be removed, it enters the cache instead. Unlike a fetched blob, it stays there only until
// the agent restarts.
func (s *Store) PutRetained(ctx context.Context, r io.Reader, limit int64) (hash string, size int64, err error) {
	hash, size, err = s.put(ctx, r, limit, &entry{verified: true, isRetained: true, puts: 1})
	if err == nil {
		s.families.add(OwnFamily, Member{Hash: hash})
	}
	return hash, size, err
}

// PutAgain has the effect of PutRetained on a blob or tree that the store still has, so the caller
// needn't supply the data again. It returns the same errors as Get.
func (s *Store) PutAgain(name string) (size int64, err error) {
	hashes := s.BlobsOf(name)
	for _, hash := range hashes {
		f, _, err := s.Get(hash)
		if err != nil {
			return 0, err
		}
		f.Close()
	}

	size = s.SizeOf(name)

	s.mu.Lock()
	defer s.mu.Unlock()

	for _, hash := range hashes {
		if e := s.blobs[hash]; e == nil || !e.verified || e.staged {
			return 0, notFound(hash)
		}
	}
	for _, hash := range hashes {
		s.mergeLocked(hash, s.blobs[hash], &entry{isRetained: true, puts: 1})
	}

	s.families.add(OwnFamily, Member{Hash: hashes[len(hashes)-1]})
	return size, nil
}
