// Package replicas lets the replicas of a program agree, without keepers, which of them stores the
// job with a given key, or starts a schedule's next run.
//
// A replica first notes its claim to the key, and then asks all others whether they have the job.
// Of two replicas that claim a key at once, at least one therefore learns of the other. A hash of
// the key and the node picks the one that goes first, and the other gets its answer afterwards. This
// takes one round trip, and stays right while replicas join and leave. A replica that doesn't answer
// counts as having nothing.
//
// Questions and answers also carry the Records of schedules, which each replica keeps in a Book.
package replicas

import (
	"bytes"
	"context"
	"crypto/sha256"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
)

const (
	// Path is the route at which an agent answers a Question.
	Path = "/scagent/v1/replica"
	// AnswerTimeout is how long to wait for a nearby replica's answer.
	AnswerTimeout = 2 * time.Second
	// BusyAfter is how long a replica holds back its answer before it says that it is busy.
	BusyAfter = AnswerTimeout / 2

	// maxBusy is how long a replica may stay busy before it counts as having nothing.
	maxBusy   = 20 * time.Second
	busyPause = 20 * time.Millisecond
)

// Question asks a node for its job with a key.
type Question struct {
	Program  string `json:"program"` // as in membership.Document
	Key      string `json:"key"`
	Line     string `json:"line"`               // the job's tasks.Task.Line
	Schedule string `json:"schedule,omitempty"` // a schedule's job name, which ends with a digest of its definition
	Claimant string `json:"claimant,omitempty"` // the asking node, if it claims the key

	// Where is the target of a job that a replica runs on its own host. Only a job with the same
	// target counts then.
	Where string `json:"where,omitempty"`
	// IsRelayed is true if a replica passes the question to the copy that stores its keys.
	IsRelayed bool `json:"relayed,omitempty"`

	// ScheduleOf, if set, matches a schedule with any definition, as long as it has Line or belongs
	// to this program.
	ScheduleOf *string `json:"schedule_of,omitempty"`

	// Schedules has records for the node to merge.
	Schedules []Record `json:"schedules,omitempty"`
	// Merges asks for the node's records with Key, or for all if Key is empty.
	Merges bool `json:"merges,omitempty"`
}

// Answer describes the job that a Question asks for.
type Answer struct {
	Job     tasks.ID  `json:"job,omitzero"`      // zero if the node has no such job
	LastRun time.Time `json:"last_run,omitzero"` // when a schedule last started a run
	Running bool      `json:"running,omitempty"` // that run hasn't ended

	// Busy means that the node doesn't know yet, and must be asked again.
	Busy bool `json:"busy,omitempty"`

	// Merges is false in the answer of release 12, which has no records.
	Merges    bool     `json:"merges,omitempty"`
	Schedules []Record `json:"schedules,omitempty"`

	Node string `json:"-"` // who has answered; set by Claims
}

// Records returns the records in the answer to a question about own.
//
// An answer of release 12 says when its equal schedule began and last ran, but not which times it
// has skipped, or whether it is on hold. If that schedule is the older one, it therefore sets the
// times, and is left to start the runs.
func (a *Answer) Records(own Record, now time.Time) []Record {
	if a.Merges || a.Job.IsZero() {
		return a.Schedules
	}

	own.Last = a.LastRun
	if began := a.Job.Time().UTC(); !began.After(own.Since) {
		own.Last = now.UTC()
		own.Since = began
		if !own.Times.RunsAtOrigin {
			own.Times.Origin = began
		}
	}
	return []Record{own}
}

// OldestJob returns the oldest job that the answers name, or zero.
func OldestJob(answers []Answer) (oldest tasks.ID) {
	for _, a := range answers {
		if oldest.IsZero() || !a.Job.IsZero() && a.Job.Compare(oldest) < 0 {
			oldest = a.Job
		}
	}
	return oldest
}

// Claims holds the keys that one replica is claiming.
type Claims struct {
	Node string
	Ask  func(ctx context.Context, node string, q Question) (Answer, error)

	mu    sync.Mutex
	byKey map[string]*claim
}

type claim struct {
	ended chan struct{}

	// At most one of these becomes true. Both are guarded by Claims.mu.
	isGranted, hasYielded bool
}

// Claim is like AskAll, but until release is called, none of the nodes gets past its own Claim of
// the key.
func (c *Claims) Claim(ctx context.Context, q Question, nodes []string) (found []Answer, release func(), err error) {
	asking, cancel := context.WithTimeout(ctx, maxBusy)
	defer cancel()

	q.Claimant = c.Node
	for {
		own, err := c.begin(ctx, q.Key)
		if err != nil {
			return nil, nil, err
		}

		found = c.AskAll(asking, q, nodes)
		if ctx.Err() == nil && c.grant(own) {
			return found, func() { c.end(q.Key, own) }, nil
		}
		c.end(q.Key, own)
	}
}

// begin notes a claim to key, once this node's earlier claim has ended.
func (c *Claims) begin(ctx context.Context, key string) (*claim, error) {
	own := &claim{ended: make(chan struct{})}
	for ctx.Err() == nil {
		c.mu.Lock()
		earlier := c.byKey[key]
		if earlier == nil {
			if c.byKey == nil {
				c.byKey = map[string]*claim{}
			}
			c.byKey[key] = own
		}
		c.mu.Unlock()

		if earlier == nil {
			return own, nil
		}
		wake.Wait(ctx, earlier.ended)
	}
	return nil, ctx.Err()
}

func (c *Claims) grant(own *claim) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	own.isGranted = !own.hasYielded
	return own.isGranted
}

func (c *Claims) end(key string, own *claim) {
	c.mu.Lock()
	defer c.mu.Unlock()

	delete(c.byKey, key)
	close(own.ended)
}

// AskAll asks nodes the question q, and returns the answers of those that give one.
func (c *Claims) AskAll(ctx context.Context, q Question, nodes []string) []Answer {
	ctx, cancel := context.WithTimeout(ctx, maxBusy)
	defer cancel()

	answers := make([]Answer, len(nodes))

	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() { answers[i] = c.askUntilKnown(ctx, node, q) })
	}
	asking.Wait()

	return slices.DeleteFunc(answers, func(a Answer) bool { return a.Node == "" })
}

func (c *Claims) askUntilKnown(ctx context.Context, node string, q Question) Answer {
	for ctx.Err() == nil {
		answer, err := c.Ask(ctx, node, q)
		if err != nil {
			break
		}
		if !answer.Busy {
			answer.Node = node
			return answer
		}
		wake.Wait(ctx, time.After(busyPause))
	}
	return Answer{}
}

// Settle must be called before this node answers q. If the node is claiming the same key, it either
// yields to the asker, or waits until its claim has ended. It returns false if ctx ends first.
func (c *Claims) Settle(ctx context.Context, q Question) bool {
	c.mu.Lock()
	own := c.byKey[q.Key]
	yields := own != nil && !own.isGranted && q.Claimant != "" && goesFirst(q.Key, q.Claimant, c.Node)
	if yields {
		own.hasYielded = true
	}
	c.mu.Unlock()

	return own == nil || yields || wake.Wait(ctx, own.ended)
}

func goesFirst(key, node, other string) bool {
	rank, otherRank := sha256.Sum256([]byte(node+key)), sha256.Sum256([]byte(other+key))
	return bytes.Compare(rank[:], otherRank[:]) < 0
}
