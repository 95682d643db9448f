package schema

import (
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/feed"
)

// Feed has the events of GET /v1/events.
type Feed = feed.Feed[Event]

// Subscription is the queue of one reader of a Feed.
type Subscription = feed.Subscription[Event]

// The limits of the events that a Feed keeps, and of those that wait for each subscriber.
const (
	FeedEvents = feed.MaxEvents
	FeedBytes  = feed.MaxBytes
)

// ErrFeedClosed ends every subscription when the agent ends.
var ErrFeedClosed = feed.ErrClosed

// NewFeed returns a Feed without events.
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
