package api

import (
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/feed"
)

// Feed buffers the events that GET /v1/events delivers.
type Feed = feed.Feed[Event]

// Subscription is the queue of one reader of a Feed.
type Subscription = feed.Subscription[Event]

// These limits apply both to the events that a Feed retains and to the queue of each subscriber.
const (
	FeedEvents = feed.MaxEvents
	FeedBytes  = feed.MaxBytes
)

// ErrFeedClosed is the error that ends every subscription when the agent stops.
var ErrFeedClosed = feed.ErrClosed

// NewFeed returns an empty Feed.
func NewFeed() *Feed { return feed.New(headOf, setHead, EventReceived, EventComplete) }

func headOf(e *Event) feed.Head {
	h := feed.Head{Seq: e.Seq, Time: e.Time.Time, Name: e.Event, Missed: e.Missed, Bytes: e.Data.Len()}
	if e.Member != nil {
		h.Bytes += len(e.Member.Data) + len(e.Member.Facts)
	}
	return h
}

func setHead(e *Event, h feed.Head) {
	e.Seq = h.Seq
	e.Time = Time{h.Time}
	e.Event = h.Name
	e.Missed = h.Missed
	if e.Data == nil {
		e.Data = new(message.Data)
	}
}
