//go:build integration && unix

package crossing

import (
	"slices"
	"strings"
)

// ownErrorStatus is the status of submit, map and wait for an error of scagent itself.
const ownErrorStatus = 125

// refusal says that scagent rejects a word of the command line together with each of some others.
type refusal struct {
	word   string
	others string
	when   func(*job) bool // nil: always
	reason string
}

var refusals = []refusal{
	{word: "-detach", others: "-lb -tag -joblog -json-stream", when: isMap, reason: "a detached map prints only an id"},
	{word: "-pipe", others: "-detach -key -limit -out-temp", reason: "blocks are not stored"},
	{word: "-pipe", others: "-stdin", reason: "the block is the standard input"},
	{word: "-py", others: "-pipe -stdin -checkpoint -dir", reason: "calls share a process, with its standard input and directory"},
	{word: "-k", others: "-lb -json-stream", reason: "output is either in order or immediate"},
	{word: "-fold", others: "-json -json-stream", reason: "output has one form"},
	{word: "-tag", others: "-json -json-stream", reason: "output has one form"},
	{word: "-attempts", others: "-hedge -out-temp", reason: "these may start a task twice"},
	{word: "-dir", others: "-checkpoint -setup", reason: "these belong to the work directory"},
	{word: "-own-home", others: "-host-home", reason: "a task has one home directory"},
	{word: "-image", others: "-dir -host-home", reason: "an image hides the directories of the worker"},
	{word: "-reuse", others: "-dir -every -all -n", reason: "a key stands for one result of known contents"},
	{word: "-renew", others: "-dir -every -all -n", reason: "it implies -reuse"},
	{word: "-project", others: "-reuse -renew -every -dir -all -n", reason: "one run of each task changes the directory"},
	{word: "-project-root", others: "-reuse -renew -every -dir -all -n", reason: "it implies -project"},
	{word: "-cache-dir", others: "-py", reason: "a warm process keeps its own directory"},
	{word: "-limit", others: "-resume -resume-failed -keep", reason: "the job is stored where its limit is counted"},
	{word: "-key", others: "-resume -resume-failed", reason: "a key stands for the whole list"},
}

func isMap(j *job) bool { return j.Verb != submit }

func (r refusal) appliesTo(j *job) bool {
	if r.when != nil && !r.when(j) {
		return false
	}
	return j.hasAny(r.word) && j.hasAny(strings.Fields(r.others)...)
}

// refusal returns the first refusal that applies to the job, or nil.
func (j *job) refusal() *refusal {
	for _, r := range refusals {
		if r.appliesTo(j) {
			return &r
		}
	}
	return nil
}

func (j *job) isListedRefusal(a answer) bool {
	isNamed := func(flag string) bool { return strings.HasPrefix(flag, "-") && strings.Contains(a.stderr, flag) }
	explains := func(r refusal) bool {
		return r.appliesTo(j) && slices.ContainsFunc(strings.Fields(r.word+" "+r.others), isNamed)
	}
	return a.status == ownErrorStatus && slices.ContainsFunc(refusals, explains)
}
