//go:build linux

package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

type verdict string

const (
	agreed    verdict = "agreed"
	notJudged verdict = "not judged" // the release differs from here
	regressed verdict = "REGRESSED"  // only this tree differs
)

// corrections are the situations that release 8 gets wrong or can't run. Their names begin so, and the local run alone judges them.
var corrections = []string{
	"project/cloned-dependency", "project/other-repository", "project/rare-checkout", "project/lines-of-bash", "project/stored-path",
	"python/item-of-", "python/shared-parts", "build/",
}

func isCorrection(name string) bool {
	return slices.ContainsFunc(corrections, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

func judge(here, release, tree outcome) verdict {
	switch {
	case len(release.differences(here)) > 0:
		return notJudged
	case len(tree.differences(here)) > 0:
		return regressed
	default:
		return agreed
	}
}

// tally has the verdicts of one family of situations.
type tally []verdict

func (t tally) count(wanted verdict) (n int) {
	for _, v := range t {
		if v == wanted {
			n++
		}
	}
	return n
}

func (t tally) String() string {
	return fmt.Sprintf("%d agreed, %d not judged, %d regressed", t.count(agreed), t.count(notJudged), t.count(regressed))
}

var (
	errRegressed = errors.New("this tree differs where the release agrees with a local run")
	errFewJudged = errors.New("at most a quarter of the situations were judged; -v prints why")
)

// check also fails if few situations were judged, because a release that cannot run would excuse everything.
func (t tally) check() error {
	switch {
	case t.count(regressed) > 0:
		return errRegressed
	case 4*t.count(agreed) <= len(t):
		return errFewJudged
	default:
		return nil
	}
}
