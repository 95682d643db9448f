package blob

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/scagent/scagent/membership/backoff"
)

// Peers pass a blob along a chain, so a slow host slows down every node behind it. Only the first
// of those nodes needs to bypass it. So a download looks one source further up the chain in each
// round, and tests only sources that are well ahead of it.
const (
	// startTimeout limits the wait for the first data. The rounds begin after it, because connecting says nothing about speed.
	startTimeout = 2 * time.Second

	// A trial reads as much data as the download currently gets in trialTime, and at least
	// minTrialBytes.
	trialTime     = 250 * time.Millisecond
	minTrialBytes = 512 << 10
	// trialTimeout limits a trial's wait for the response headers, and then its wait for each half
	// of the data.
	trialTimeout = time.Second
	// minGain is how many times faster than the current source another source must be for the
	// download to switch.
	minGain = 2

	// Once the sender has proved no faster than a peer, it isn't tested again for lostTrialTime,
	// unless downloads become maxSlowdown times slower.
	lostTrialTime = time.Minute
	maxSlowdown   = 4
)

// roundPauses are the pauses before each of findFaster's rounds of trials.
var roundPauses = backoff.Pauses{First: 300 * time.Millisecond, Max: 8 * time.Second}

// trial is the result of a test of a source.
type trial int

const (
	notAhead trial = iota // the source has too little data for a test, or does not answer
	notFaster
	isFaster
)

// findFaster looks for a source that is faster than peers[0], from which the download is reading.
// It returns that source's index, where len(peers) stands for the sender, or 0 when ctx ends. start
// is the size of the file before the request to peers[0].
//
// It tests up to five sources further up the chain, or the sender: after 0.3 s, and then up to 8 s
// apart. A source wins if it is ahead and twice as fast. So a slow host delays only itself, unless
// six in a row are slow.
//
// findFaster runs concurrently with the download, so it uses only the constant fields of d.
func (d *download) findFaster(ctx context.Context, peers []string, start int64) int {
	var sources []string
	for _, peer := range peers {
		sources = append(sources, peer+checkedPath)
	}
	if d.nearSender {
		sources = append(sources, d.from)
	}

	d.awaitData(ctx, start)

	first := 1 // the sources before this index have failed their trials
	for round := 1; ; round++ {
		wait := roundPauses.Nth(round)
		before := d.arrived()
		d.ownWork.Store(0)
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return 0
		}
		speed := float64(max(d.arrived()-before, 1)) / wait.Seconds()

		if d.isOwnBottleneck(wait) {
			continue
		}

		if first >= len(sources) {
			first = 1
		}
		for i := first; i <= round && i < len(sources); i++ {
			result := d.tryUnlessKnown(ctx, sources[i], speed)
			if result == isFaster {
				return i
			}
			if result == notFaster {
				first = i + 1
				break
			}
		}
	}
}

// isOwnBottleneck reports whether this host spent so much of a round writing and hashing that no
// source could be minGain times faster. A trial would be misleading then, because it discards its
// data.
func (d *download) isOwnBottleneck(round time.Duration) bool {
	return time.Duration(d.ownWork.Load())*minGain > round
}

// awaitData waits until the file has grown beyond size, for at most startTimeout.
func (d *download) awaitData(ctx context.Context, size int64) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()

	for ctx.Err() == nil {
		arrived, grown := d.s.progress(d.passed, true)
		if arrived > size {
			return
		}

		select {
		case <-grown:
		case <-ctx.Done():
		}
	}
}

func (d *download) arrived() int64 {
	arrived, _ := d.s.progress(d.passed, true)
	return arrived
}

// lostTrial records the last trial in which a sender was no faster than a peer.
type lostTrial struct {
	at    time.Time
	speed float64 // the download's speed at that time
}

// tryUnlessKnown tests a source with try, but skips the test for a sender that has recently lost
// one. Otherwise each of many blobs would test the sender, whose link is often the bottleneck.
func (d *download) tryUnlessKnown(ctx context.Context, url string, speed float64) trial {
	if url != d.from {
		return d.try(ctx, url, speed)
	}

	if known, found := d.s.lostTrials.Load(d.host); found {
		if lost := known.(lostTrial); time.Since(lost.at) < lostTrialTime && speed*maxSlowdown > lost.speed {
			return notFaster
		}
	}

	result := d.try(ctx, url, speed)
	if result == notFaster && ctx.Err() == nil {
		d.s.lostTrials.Store(d.host, lostTrial{time.Now(), speed})
	}
	return result
}

// try tests a source by reading the next bytes of the blob from it and discarding them. speed is
// the download's current speed in bytes per second.
func (d *download) try(ctx context.Context, url string, speed float64) trial {
	at := d.arrived()
	left := d.total - at
	if endsSoon := float64(left) < speed*trialTimeout.Seconds(); endsSoon {
		return notAhead
	}
	size := min(max(int64(speed*trialTime.Seconds()), minTrialBytes), left)

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	limit := time.AfterFunc(trialTimeout, cancel)
	defer limit.Stop()

	resp, err := d.askForTrial(ctx, url, at, size)
	if err != nil {
		return notAhead
	}
	defer resp.Body.Close()

	has, _ := strconv.ParseInt(resp.Header.Get(hasHeader), 10, 64) // 0 without the header
	isAhead := url == d.from || has >= at+size
	if !isAhead || resp.StatusCode >= http.StatusMultipleChoices {
		return notAhead
	}

	// The first half gets more time, because a new connection starts slowly. It proves little,
	// because it may arrive in one burst.
	half := size / 2
	limit.Reset(timeFor(half, speed))
	if _, err := io.CopyN(io.Discard, resp.Body, half); err != nil {
		return notFaster
	}

	// The source must beat both the earlier speed and the running download, which now shares the
	// links with it.
	limit.Reset(timeFor(half, speed*minGain))
	before := d.arrived()
	if _, err := io.CopyN(io.Discard, resp.Body, size-half); err != nil {
		return notFaster
	}
	if meanwhile := d.arrived() - before; meanwhile*minGain > half {
		return notFaster
	}
	return isFaster
}

// timeFor returns how long size bytes take at the given speed, capped at trialTimeout.
func timeFor(size int64, speed float64) time.Duration {
	return time.Duration(min(float64(size)/speed, trialTimeout.Seconds()) * float64(time.Second))
}

func (d *download) askForTrial(ctx context.Context, url string, at, size int64) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Range", fmt.Sprintf("bytes=%d-%d", at, at+size-1)) // a peer ignores the end
	req.Header.Set(uncheckedHeader, "1")
	d.s.links.Accept(req)

	resp, err := d.client.Do(req)
	if err != nil {
		return nil, err
	}
	d.s.links.Unpack(resp, d.total-at)
	return resp, nil
}
