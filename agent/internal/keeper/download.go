package keeper

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks/store/blob"
)

const (
	// roomHeader gives the size of the largest file that the requesting keeper can store.
	roomHeader = "Scagent-Room"
	// logReserveBytes is the disk space that downloads leave free for the Raft log.
	logReserveBytes = 4 << 20
	// retryRoomBytes is how much space must be freed for a file that didn't fit to be retried
	// early, before its pause from roomPauses is over.
	retryRoomBytes = 8 << 20
)

// roomPauses is the backoff for downloading a file that didn't fit on the disk.
var roomPauses = backoff.Pauses{First: 2 * time.Second, Max: 5 * time.Minute}

// misfit records the last attempt to download a file that didn't fit on the disk.
type misfit struct {
	err   error // wraps blob.ErrFull
	room  int64 // the space available for files before that attempt
	at    time.Time
	pause time.Duration
}

// download copies a file from another keeper, unless the disk has no room for it.
func (r *replica) download(node, hash string) error {
	f := r.files
	if f.store.Has(hash) && !f.isDamaged(hash) {
		return nil
	}

	room := max(r.freeBytes()-logReserveBytes, 0)
	f.mu.Lock()
	last := f.misfits[hash]
	f.mu.Unlock()
	if time.Since(last.at) < last.pause && room-retryRoomBytes < last.room {
		return last.err
	}

	err := r.downloadWithin(node, hash, room)
	if !errors.Is(err, blob.ErrFull) {
		return err
	}
	if freed := f.store.Replica.TrimBases(0); freed > 0 {
		return r.download(node, hash)
	}

	if last.err == nil {
		r.log().Warn("keeper: not enough disk space for a file, will download it when there is", "blob", hash, "err", err)
	}

	f.mu.Lock()
	defer f.mu.Unlock()
	f.misfits[hash] = misfit{
		err:   err,
		room:  room,
		at:    time.Now(),
		pause: roomPauses.Next(last.pause),
	}
	return err
}

// downloadWithin downloads a file from node, or returns blob.ErrFull if it is larger than room
// bytes.
func (r *replica) downloadWithin(node, hash string, room int64) error {
	ctx, cancel := r.cfg.WhilePresent(r.ctx, node)
	defer cancel()

	peers := r.keepers
	peers.Header = peers.Header.Clone()
	peers.Header.Set(roomHeader, strconv.FormatInt(room, 10))

	_, err := r.files.store.Download(ctx, peers.Request(node, Path+"files/", hash, room))
	if err == nil {
		r.files.store.Release(hash) // it stays for blob.Grace, and fetch holds it for the replica
	}
	if errors.Is(err, blob.ErrTooLarge) {
		return fmt.Errorf("%w: the file is larger than the %d bytes available; hint: free some space on that host", blob.ErrFull, room)
	}
	return err
}

// checkRoom returns blob.ErrFull if req says that its sender has no disk space for a file of the
// given size.
func checkRoom(req *http.Request, size int64) error {
	room, err := strconv.ParseInt(req.Header.Get(roomHeader), 10, 64)
	if err != nil || size <= room {
		return nil
	}
	return fmt.Errorf("%w: the file needs %d bytes, but only %d are available; hint: free some space on that host", blob.ErrFull, size, room)
}

// fileWithoutRoom returns why a missing file does not fit on the disk, or "" if there is no such file.
func (r *replica) fileWithoutRoom() string {
	f := r.files
	f.mu.Lock()
	defer f.mu.Unlock()
	for hash, m := range f.misfits {
		if f.missing[hash] {
			return m.err.Error()
		}
	}
	return ""
}

// forgetMisfits drops old records of files that didn't fit, unless the file is still missing.
func (f *files) forgetMisfits() {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.misfits, func(hash string, m misfit) bool {
		return !f.missing[hash] && time.Since(m.at) > roomPauses.Max
	})
}
