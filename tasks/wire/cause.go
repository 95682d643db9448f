package wire

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// keyedCause holds the structured cause of an attempt's outcome. The cause is sent in its own
// frame, just before the result.
type keyedCause struct {
	key   Key
	facts *tasks.Cause
}

// namesBlob reports whether the frame for c includes the field Blob. The field may be empty if the
// worker has restarted.
func namesBlob(c *tasks.Cause) bool {
	return c.Is(tasks.CauseTempLost) || c.Is(tasks.CauseTempUnreachable)
}

// laterTexts returns the optional texts at the end of the frame, in their order. flags stands
// for the fields that flagsOf encodes.
func laterTexts(c *tasks.Cause, flags *string) []*string {
	return []*string{
		&c.Omission, &c.DiscardedFile, &c.MissingOutputDir, &c.NotReusable, &c.NoProjectPath, &c.NoMemoryLimit, &c.StrayFile,
		&c.MissingProgram, &c.Builds, &c.BashSyntax, &c.NotFound, &c.UnfinishedFile, &c.MissedPaths, &c.ProgramInHome,
		&c.DoubtfulInput, flags, &c.ProjectPathReason, &c.ProjectPathFile, &c.MissingVariables, &c.Behind,
	}
}

// The bits in the first byte of a cause's flags.
const (
	causeJoinedOutput       = 1 << 0
	causeProjectPathExposed = 1 << 1
	causeReadOfferedInput   = 1 << 2
)

// flagsOf encodes boolean fields of c as a text of one byte, or as "" if none is set.
func flagsOf(c *tasks.Cause) string {
	var bits byte
	if c.JoinedOutput {
		bits |= causeJoinedOutput
	}
	if c.ProjectPathExposed {
		bits |= causeProjectPathExposed
	}
	if c.ReadOfferedInput {
		bits |= causeReadOfferedInput
	}

	if bits == 0 {
		return ""
	}
	return string([]byte{bits})
}

// appendCause appends the frame of a cause, with the fields that a worker sets.
func appendCause(b []byte, k Key, c *tasks.Cause) []byte {
	b, at := begin(b, typeCause)
	b = appendKey(b, k)
	for _, field := range []string{string(c.Code), c.Program, c.Image, c.SetupWarning} {
		b = appendBytes(b, phrase.Cut(field, MaxTextBytes))
	}
	if namesBlob(c) {
		b = appendBytes(b, c.Blob)
	}

	flags := flagsOf(c)
	texts := laterTexts(c, &flags)
	for len(texts) > 0 && *texts[len(texts)-1] == "" {
		texts = texts[:len(texts)-1]
	}

	hasLaterFields := c.KeptSeconds > 0 || c.NotKept != "" || len(texts) > 0
	switch {
	case c.WithoutEntrypoint:
		b = append(b, 1)
	case hasLaterFields:
		b = append(b, 0)
	}
	if hasLaterFields {
		b = appendNonNegative(b, c.KeptSeconds)
		b = appendBytes(b, string(c.NotKept))
	}
	for _, text := range texts {
		b = appendBytes(b, phrase.Cut(*text, MaxTextBytes))
	}
	return end(b, at)
}

// handleCause keeps a cause for the next result, and reports whether b is valid. Later versions may append fields.
func (l *Link) handleCause(b []byte) bool {
	d := decoder{b: b}
	field := func() string { return phrase.Cut(d.text(), MaxTextBytes) }

	l.cause.key = d.key()
	l.cause.facts = &tasks.Cause{
		Code:         tasks.CauseCode(field()),
		Program:      field(),
		Image:        field(),
		SetupWarning: field(),
	}
	if namesBlob(l.cause.facts) {
		l.cause.facts.Blob = field()
	}
	if len(d.b) > 0 {
		l.cause.facts.WithoutEntrypoint = d.u8() == 1
	}
	if len(d.b) > 0 {
		l.cause.facts.KeptSeconds = d.nonNegative()
		l.cause.facts.NotKept = tasks.NotKept(field())
	}

	var flags string
	for _, text := range laterTexts(l.cause.facts, &flags) {
		if len(d.b) > 0 {
			*text = field()
		}
	}
	if flags != "" {
		l.cause.facts.JoinedOutput = flags[0]&causeJoinedOutput != 0
		l.cause.facts.ProjectPathExposed = flags[0]&causeProjectPathExposed != 0
		l.cause.facts.ReadOfferedInput = flags[0]&causeReadOfferedInput != 0
	}
	return !d.bad
}
