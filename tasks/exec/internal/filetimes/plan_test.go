package filetimes

import (
	"os"
	"testing"
	"time"
)

// desk simulates a user's directory and one worker, whose clock is ahead by skew.
type desk struct {
	t     *testing.T
	store Store
	now   int64 // by the user's clock
	skew  int64
	pace  int64 // how long each action takes
	unit  int64 // what make rounds times down to
	files map[string]File

	products map[string]product // kept on the worker, by the name of their source
}

type product struct {
	sum     uint32
	written int64
}

// task is a running task, with the files that it sees.
type task struct {
	job   Job
	files map[string]File
}

func withClocks(t *testing.T, test func(*desk)) {
	for _, skew := range []time.Duration{0, time.Hour, -time.Hour, 3 * time.Second, -3 * time.Second} {
		t.Run(skew.String(), func(t *testing.T) {
			d := &desk{t: t, store: Store(t.TempDir()), now: 1e9 * second, skew: int64(skew), pace: second, unit: 1}
			d.files = map[string]File{}
			d.products = map[string]product{}
			d.save("a")
			d.save("b")
			test(d)
		})
	}
}

func (d *desk) tick() (onWorker int64) {
	d.now += d.pace
	return d.now + d.skew
}

func (d *desk) save(name string) {
	d.tick()
	d.files[name] = File{Name: name, Sum: d.files[name].Sum + 1, Sent: d.now}
}

func (d *desk) backdate(name string, by time.Duration) {
	f := d.files[name]
	f.Sent -= int64(by)
	d.files[name] = f
}

func (d *desk) must(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

func (d *desk) start() *task {
	began := d.tick()
	job := Job{SentAt: d.now, Began: began, Parts: []Part{{}}, WholeSeconds: d.unit == second}
	for _, f := range d.files {
		job.Parts[0].Files = append(job.Parts[0].Files, f)
	}

	record := d.store.Load(time.Unix(0, began))
	record.Plan(job)
	d.must(d.store.Save(record))
	d.must(d.store.NoteBegin(began))

	k := &task{job: job, files: map[string]File{}}
	for _, f := range job.Parts[0].Files {
		k.files[f.Name] = f
	}
	return k
}

// make builds the sources that are newer than their products, and returns their names.
func (d *desk) make(k *task) (built string) {
	for _, name := range []string{"a", "b"} {
		if p, exists := d.products[name]; !exists || k.files[name].Shown/d.unit > p.written/d.unit {
			d.products[name] = product{k.files[name].Sum, d.tick()}
			built += name
		}
	}
	return built
}

// end lets a task write some files into the project, and delivers them.
func (d *desk) end(k *task, names ...string) {
	results := map[string]Result{}
	for i, name := range names {
		results[name] = Result{Written: d.tick(), Delivered: k.job.SentAt + int64(i+1)*step}
		d.files[name] = File{Name: name, Sum: d.files[name].Sum + 1, Sent: results[name].Delivered}
	}
	d.must(d.store.NoteEnd(k.job.Began, time.Unix(0, d.tick()), results))
}

// wantBuilt runs a job that must build exactly these sources, and then one that must build nothing.
func (d *desk) wantBuilt(want string) {
	d.t.Helper()

	for _, want := range []string{want, ""} {
		k := d.start()
		if built := d.make(k); built != want {
			d.t.Errorf("the job builds %q, want %q", built, want)
		}
		d.end(k)
	}
}

func TestEditBetweenJobsIsBuilt(t *testing.T) {
	withClocks(t, func(d *desk) {
		d.wantBuilt("ab")
		d.save("a")
		d.wantBuilt("a")
	})
}

func TestEditDuringJobIsBuilt(t *testing.T) {
	withClocks(t, func(d *desk) {
		k := d.start()
		d.save("a")
		d.make(k)
		d.end(k)
		d.wantBuilt("a")
	})
}

func TestEditIsBuiltAfterAgentWasKilled(t *testing.T) {
	withClocks(t, func(d *desk) {
		k := d.start()
		d.save("a")
		d.make(k)
		d.wantBuilt("a")
	})
}

func TestEditIsBuiltAfterOlderJobHasEnded(t *testing.T) {
	withClocks(t, func(d *desk) {
		slow := d.start()
		d.save("a")
		d.end(d.start())

		d.make(slow)
		d.end(slow)
		d.wantBuilt("a")
	})
}

func TestRestoredFileIsBuiltAlone(t *testing.T) {
	withClocks(t, func(d *desk) {
		d.backdate("a", 48*time.Hour)
		d.wantBuilt("ab")
		d.save("a")
		d.backdate("a", 24*time.Hour)
		d.wantBuilt("a")
	})
}

func TestEditIsBuiltAfterUsersClockWasSetBack(t *testing.T) {
	withClocks(t, func(d *desk) {
		d.wantBuilt("ab")
		d.now -= int64(time.Hour)
		d.skew += int64(time.Hour)
		d.save("a")

		k := d.start()
		if d.make(k); d.products["a"].sum != d.files["a"].Sum {
			d.t.Error("the edit wasn't built")
		}
	})
}

func TestSourceThatTaskRewritesIsBuilt(t *testing.T) {
	withClocks(t, func(d *desk) {
		k := d.start()
		d.make(k)
		d.end(k, "a")
		d.wantBuilt("a")
	})
}

func TestProductInProjectKeepsItsPlaceAmongSources(t *testing.T) {
	withClocks(t, func(d *desk) {
		first := d.start()
		d.save("a")
		d.end(d.start())
		d.end(first, "a.o", "b.o") // from the old version of a

		files := d.start().files
		if files["a"].Shown <= files["a.o"].Shown || files["b"].Shown >= files["b.o"].Shown {
			d.t.Errorf("the times are %+v, want only a to be newer than its product", files)
		}
	})
}

func TestTimesStayIfNothingRequiresOthers(t *testing.T) {
	d := &desk{t: t, store: Store(t.TempDir()), now: 1e9 * second, pace: second, files: map[string]File{}}
	d.save("a")
	d.end(d.start())

	d.save("a")
	d.save("photo")
	d.backdate("photo", 1000*time.Hour)
	d.save("future")
	d.backdate("future", -1000*time.Hour)

	for _, f := range d.start().files {
		if f.Shown != f.Sent {
			t.Errorf("%s has moved by %v", f.Name, time.Duration(f.Shown-f.Sent))
		}
	}
}

func TestDamagedRecordIsIgnored(t *testing.T) {
	withClocks(t, func(d *desk) {
		for _, file := range []string{d.store.recordPath(), d.store.logPath()} {
			d.must(os.WriteFile(file, []byte("damaged"), 0o600))
		}
		d.wantBuilt("ab")
	})
}

func TestRestoredFilesKeepTheirOrder(t *testing.T) {
	withClocks(t, func(d *desk) {
		d.backdate("a", 72*time.Hour)
		d.wantBuilt("ab")

		// b is generated from a. It gets a later time, but the same contents.
		d.save("a")
		d.backdate("a", 48*time.Hour)
		d.backdate("b", 24*time.Hour)

		for range 2 {
			k := d.start()
			if k.files["b"].Shown <= k.files["a"].Shown {
				d.t.Errorf("the times are %+v, want b to be newer", k.files)
			}
			d.end(k)
		}
	})
}

func TestFileWithOlderDateKeepsIt(t *testing.T) {
	withClocks(t, func(d *desk) {
		d.wantBuilt("ab")
		d.save("a")
		d.backdate("a", 24*time.Hour)

		if f := d.start().files["a"]; f.Shown != f.Sent {
			d.t.Errorf("a has moved by %v", time.Duration(f.Shown-f.Sent))
		}
	})
}

func TestOlderVersionIsBuiltInCacheDir(t *testing.T) {
	withClocks(t, func(d *desk) {
		d.must(d.store.Save(&Record{HasCacheDirs: true}))
		d.backdate("b", 48*time.Hour)
		d.wantBuilt("ab")

		d.save("a")
		d.backdate("a", 24*time.Hour)
		d.wantBuilt("a")
	})
}

func TestOlderProductStaysOlderThanItsSourceWithCacheDir(t *testing.T) {
	withClocks(t, func(d *desk) {
		d.must(d.store.Save(&Record{HasCacheDirs: true}))
		d.end(d.start(), "b")
		d.wantBuilt("ab")

		d.save("b")
		d.backdate("b", 24*time.Hour)

		k := d.start()
		if k.files["b"].Shown >= k.files["a"].Shown {
			d.t.Errorf("the times are %+v, want b to be older", k.files)
		}
		if built := d.make(k); built != "ab" {
			d.t.Errorf("the job builds %q, want both", built)
		}
	})
}

func TestEditOfFileFromTheFutureIsBuilt(t *testing.T) {
	withClocks(t, func(d *desk) {
		d.backdate("a", -24*time.Hour)
		k := d.start()
		d.save("a")
		d.make(k)
		d.end(k)
		d.wantBuilt("a")
	})
}

func TestEditIsBuiltByMakeThatComparesWholeSeconds(t *testing.T) {
	for _, isDuringJob := range []bool{true, false} {
		withClocks(t, func(d *desk) {
			d.pace = second / 100
			d.unit = second

			k := d.start()
			if isDuringJob {
				d.save("a")
			}
			d.make(k)
			d.end(k)
			if !isDuringJob {
				d.save("a")
			}

			k = d.start()
			if built := d.make(k); built != "a" {
				d.t.Errorf("the job builds %q, want a", built)
			}
			if lead := time.Duration(k.files["a"].Shown - k.job.Began); lead > time.Second {
				d.t.Errorf("the edit is %v in the future", lead)
			}
		})
	}
}

func TestEditRightAfterJobIsBuiltOnce(t *testing.T) {
	withClocks(t, func(d *desk) {
		d.pace = second / 100
		d.wantBuilt("ab")

		for _, name := range []string{"a", "b", "a"} {
			d.save(name)
			d.wantBuilt(name)
		}
	})
}

func TestEditsWithinOneSecondGetRisingTimes(t *testing.T) {
	withClocks(t, func(d *desk) {
		d.pace = second / 100
		d.end(d.start())

		var last int64
		for _, name := range []string{"a", "a", "b", "a"} {
			d.save(name)
			k := d.start()
			if k.files[name].Shown <= last {
				d.t.Errorf("%s has the time %d, want one after %d", name, k.files[name].Shown, last)
			}
			last = k.files[name].Shown
			d.end(k)
		}
	})
}

func TestEditsDuringJobStayInDifferentSeconds(t *testing.T) {
	withClocks(t, func(d *desk) {
		k := d.start()
		d.save("b") // a product that was built here
		d.save("a")
		d.now += 10 * second
		d.end(k)
		d.now += 10 * second

		if files := d.start().files; files["a"].Shown/second <= files["b"].Shown/second {
			d.t.Errorf("the times are %+v, want a in a later second", files)
		}
	})
}
