package blob

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/scagent/scagent/tasks/backoff"
)

// All nodes behind a slow host get their data at its speed, but only the first of them must bypass it. So a download
// looks one source further up the chain in each round, and tries only a source that is well ahead of it.
const (
	// startTimeout limits the wait for the first data. The rounds begin after it, because connecting says nothing about speed.
	startTimeout = 2 * time.Second

	// A trial reads the data of trialTime at the present speed, and at least minTrialBytes.
	trialTime     = 250 * time.Millisecond
	minTrialBytes = 512 << 10
	// trialTimeout limits the wait for the head of the answer, and again the wait for each half of its data.
	trialTimeout = time.Second
	// minGain is how many times as fast as the present source another one must be.
	minGain = 2

	// A sender that has lost a trial gets no other for lostTrialTime, unless the downloads become maxSlowdown times as slow.
	lostTrialTime = time.Minute
	maxSlowdown   = 4
)

// roundPauses precede the rounds.
var roundPauses = backoff.Pauses{First: 300 * time.Millisecond, Max: 8 * time.Second}

// trial is the result of a test of a source.
type trial int

const (
	notAhead trial = iota // it has too little data for a test, or does not answer
	notFaster
	isFaster
)

// findFaster returns the index of a source that is faster than the first peer, or 0 when ctx ends. The index of the
// sender is len(peers). start is the size of the file before the request to that peer.
// findFaster runs beside the download, so it uses only the constant fields of d.
func (d *download) findFaster(ctx context.Context, peers []string, start int64) int {
	var sources []string
	for _, peer := range peers {
		sources = append(sources, peer+checkedPath)
	}
	if d.nearSender {
		sources = append(sources, d.from)
	}

	d.awaitData(ctx, start)

	first := 1 // the sources before it have failed their trials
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

// isOwnBottleneck reports whether this host has spent so much of a round on the data that no source could gain enough.
// A trial would suggest otherwise, because it drops its data.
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

// lostTrial is the last trial that a sender has lost.
type lostTrial struct {
	at    time.Time
	speed float64 // of the download that won
}

// tryUnlessKnown is try that spares a sender the trials for each of many blobs. Its link is often the narrow one.
func (d *download) tryUnlessKnown(ctx context.Context, url string, speed float64) trial {
	if url != d.from {
		return d.try(ctx, url, speed)
	}

	if known, found := d.s.lostTrials.Load(d.host()); found {
		if lost := known.(lostTrial); time.Since(lost.at) < lostTrialTime && speed*maxSlowdown > lost.speed {
			return notFaster
		}
	}

	result := d.try(ctx, url, speed)
	if result == notFaster && ctx.Err() == nil {
		d.s.lostTrials.Store(d.host(), lostTrial{time.Now(), speed})
	}
	return result
}

// try reads the next bytes of the blob from a source, and drops them. speed is that of the download, in bytes a second.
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

	has, _ := strconv.ParseInt(resp.Header.Get(hasHeader), 10, 64) // an older peer counts as empty
	isAhead := url == d.from || has >= at+size
	if !isAhead || resp.StatusCode >= http.StatusMultipleChoices {
		return notAhead
	}

	// The first half has more time, because a connection begins slowly. It proves little, because it may come in one burst.
	half := size / 2
	limit.Reset(timeFor(half, speed))
	if _, err := io.CopyN(io.Discard, resp.Body, half); err != nil {
		return notFaster
	}

	// The source must beat the earlier speed, and also the download that shares the links with it now.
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

// timeFor returns the time of size bytes at a speed, and at most trialTimeout.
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
