package membership

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// unreadOf takes all changes of a watcher, as "kind id".
func unreadOf(v *view, w *watcher) []string {
	var all []string
	for changes := v.takeChanges(w); changes != nil; changes = v.takeChanges(w) {
		for _, c := range changes {
			all = append(all, fmt.Sprintf("%s %s", c.Kind, c.Member.ID))
		}
	}
	return all
}

func TestWatchMergesUnreadChanges(t *testing.T) {
	type step struct {
		id     string
		member *Member // nil drops it
	}
	alive := func(id, boot string) step { return step{id, &Member{ID: id, Boot: boot, Status: Alive}} }
	left := func(id string) step { return step{id, &Member{ID: id, Boot: "1", Status: Left}} }
	busy := step{"a", &Member{ID: "a", Boot: "1", Status: Alive, Busy: 3}}
	suspect := step{"a", &Member{ID: "a", Boot: "1", Status: Suspect}}

	// The reader knows the member a.
	for name, c := range map[string]struct {
		steps []step
		want  []string
	}{
		"order":             {[]step{alive("c", "1"), suspect, alive("b", "1")}, []string{"joined c", "changed a", "joined b"}},
		"figures":           {[]step{busy}, nil},
		"change undone":     {[]step{suspect, alive("a", "1")}, nil},
		"came and went":     {[]step{alive("b", "1"), left("b")}, nil},
		"left and expired":  {[]step{left("a"), {"a", nil}}, []string{"left a"}},
		"left and returned": {[]step{left("a"), alive("a", "2")}, []string{"left a", "joined a"}},
		"restarted twice":   {[]step{alive("a", "2"), alive("a", "3")}, []string{"failed a", "joined a"}},
	} {
		t.Run(name, func(t *testing.T) {
			v := newView()
			v.set("a", alive("a", "1").member)
			v.set("z", left("z").member)
			w := v.addWatcher()
			if got := unreadOf(v, w); !slices.Equal(got, []string{"joined a"}) {
				t.Fatalf("first changes = %q, want only the present member", got)
			}

			for _, s := range c.steps {
				v.set(s.id, s.member)
			}
			if got := unreadOf(v, w); !slices.Equal(got, c.want) {
				t.Errorf("changes = %q, want %q", got, c.want)
			}
		})
	}
}

func TestStuckReaderKeepsNoPastMembers(t *testing.T) {
	v := newView()
	w := v.addWatcher()
	for i := range 1000 {
		id := testID(i)
		v.set(id, &Member{ID: id, Status: Alive})
		v.set(id, &Member{ID: id, Status: Left})
	}

	if len(w.queue) > 0 || len(w.byID) > 0 {
		t.Errorf("the watcher has %d entries and %d ids, want none", len(w.queue), len(w.byID))
	}
}

// mirror is the member list of a reader.
type mirror map[string]Member

// apply fails if c cannot follow the changes so far.
func (m mirror) apply(c Change) error {
	was, known := m[c.Member.ID]
	isEnd := c.Kind == MemberLeft || c.Kind == MemberFailed
	switch {
	case known == (c.Kind == MemberJoined):
		return fmt.Errorf("%s %s, although known is %v", c.Kind, c.Member.ID, known)
	case known && was.Boot != c.Member.Boot:
		return fmt.Errorf("%s %s with boot %s, want %s", c.Kind, c.Member.ID, c.Member.Boot, was.Boot)
	case isEnd == c.Member.Status.Present():
		return fmt.Errorf("%s %s with status %s", c.Kind, c.Member.ID, c.Member.Status)
	}

	if isEnd {
		delete(m, c.Member.ID)
	} else {
		m[c.Member.ID] = c.Member
	}
	return nil
}

func TestSlowReaderEndsWithCurrentMembers(t *testing.T) {
	t.Parallel()
	for seed := range uint64(50) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runSlowReader(t, seed) })
		})
	}
}

// runSlowReader changes a view at random, some twenty times as fast as a reader follows it.
func runSlowReader(t *testing.T, seed uint64) {
	p := &Pool{view: newView(), ctx: t.Context()}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	seen := make(mirror)
	done := make(chan struct{})
	go func() {
		defer close(done)
		pauses := rand.New(rand.NewPCG(seed, 1))
		for c := range p.Watch(ctx) {
			if err := seen.apply(c); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Duration(pauses.Int64N(int64(40 * time.Second))))
		}
	}()

	random := rand.New(rand.NewPCG(seed, 2))
	statuses := []Status{Alive, Alive, Alive, Suspect, Failed, Left}
	for range 500 {
		time.Sleep(time.Second)

		id := testID(random.IntN(8))
		m := &Member{
			ID:     id,
			Boot:   fmt.Sprint(random.IntN(5) / 4),
			Status: statuses[random.IntN(len(statuses))],
			Busy:   random.IntN(2),
			Slots:  random.IntN(3),
		}
		if random.IntN(10) == 0 {
			m = nil
		}
		p.view.set(id, m)
	}

	time.Sleep(time.Hour)
	cancel()
	<-done

	for m := range p.Present() {
		if got := seen[m.ID]; differsForReader(&got, m) {
			t.Errorf("the reader has %+v, want %+v", got, *m)
		}
		delete(seen, m.ID)
	}
	if len(seen) > 0 {
		t.Errorf("the reader has absent members: %v", seen)
	}
	if len(p.view.watchers) > 0 {
		t.Error("the view still has the watcher")
	}
}
