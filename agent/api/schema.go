package api

import (
	"io/fs"
	"net/http"
	"net/netip"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Types of package schema, which documents them.
type (
	AttemptStatus     = schema.AttemptStatus
	Availability      = schema.Availability
	AvailableRequest  = schema.AvailableRequest
	Batch             = schema.Batch
	BatchRequest      = schema.BatchRequest
	BatchTask         = schema.BatchTask
	BenchLine         = schema.BenchLine
	BenchRequest      = schema.BenchRequest
	Blob              = schema.Blob
	CacheInfo         = schema.CacheInfo
	CancelRequest     = schema.CancelRequest
	Cause             = schema.Cause
	CheckpointStatus  = schema.CheckpointStatus
	Code              = schema.Code
	CodeRequest       = schema.CodeRequest
	CopyAside         = schema.CopyAside
	Diagnosis         = schema.Diagnosis
	DryRun            = schema.DryRun
	DryRunWorker      = schema.DryRunWorker
	Error             = schema.Error
	ErrorBody         = schema.ErrorBody
	Event             = schema.Event
	Feed              = schema.Feed
	Figure            = schema.Figure
	Finding           = schema.Finding
	CacheEntry        = schema.CacheEntry
	CacheRequest      = schema.CacheRequest
	CacheSum          = schema.CacheSum
	DataChange        = schema.DataChange
	HostCache         = schema.HostCache
	HostChange        = schema.HostChange
	HostOutcome       = schema.HostOutcome
	HostsRequest      = schema.HostsRequest
	ForceLeaveRequest = schema.ForceLeaveRequest
	FoundID           = schema.FoundID
	HostTask          = schema.HostTask
	Info              = schema.Info
	InputSpec         = schema.InputSpec
	Invitation        = schema.Invitation
	InviteRequest     = schema.InviteRequest
	JoinRequest       = schema.JoinRequest
	Joined            = schema.Joined
	KeepRequest       = schema.KeepRequest
	Keeper            = schema.Keeper
	Keepers           = schema.Keepers
	KnownHost         = schema.KnownHost
	Member            = schema.Member
	MissingWorker     = schema.MissingWorker
	OpenInvitation    = schema.OpenInvitation
	OptionsSpec       = schema.OptionsSpec
	OutputStatus      = schema.OutputStatus
	Removal           = schema.Removal
	RemoveRequest     = schema.RemoveRequest
	Reply             = schema.Reply
	RetryFiles        = schema.RetryFiles
	RetryInput        = schema.RetryInput
	RetryPreview      = schema.RetryPreview
	RetryRequest      = schema.RetryRequest
	RunOverview       = schema.RunOverview
	RunStatus         = schema.RunStatus
	RunSummary        = schema.RunSummary
	Schedule          = schema.Schedule
	SendRequest       = schema.SendRequest
	Sent              = schema.Sent
	SentFile          = schema.SentFile
	StaleSecretFile   = schema.StaleSecretFile
	StepStatus        = schema.StepStatus
	Stopped           = schema.Stopped
	StreamEvent       = schema.StreamEvent
	SubmitRequest     = schema.SubmitRequest
	Submitted         = schema.Submitted
	SubmittedTask     = schema.SubmittedTask
	Subscription      = schema.Subscription
	TaskSpec          = schema.TaskSpec
	TaskStatus        = schema.TaskStatus
	Time              = schema.Time
	Token             = schema.Token
)

// Constants of package schema, which documents them.
const (
	AddrsHeader           = schema.AddrsHeader
	BenchCommand          = schema.BenchCommand
	BenchFanout           = schema.BenchFanout
	BenchLatency          = schema.BenchLatency
	BenchPayload          = schema.BenchPayload
	BenchThroughput       = schema.BenchThroughput
	CauseAlone            = schema.CauseAlone
	CauseCertificate      = schema.CauseCertificate
	CauseClock            = schema.CauseClock
	CauseCluster          = schema.CauseCluster
	CauseDraining         = schema.CauseDraining
	CauseFarAway          = schema.CauseFarAway
	CauseKeepers          = schema.CauseKeepers
	CauseLoopback         = schema.CauseLoopback
	CauseMTU              = schema.CauseMTU
	CauseMulticast        = schema.CauseMulticast
	CauseName             = schema.CauseName
	CauseNoAgent          = schema.CauseNoAgent
	CauseNoHost           = schema.CauseNoHost
	CauseNoImages         = schema.CauseNoImages
	CauseNoNetwork        = schema.CauseNoNetwork
	CauseNotRunning       = schema.CauseNotRunning
	CausePortTaken        = schema.CausePortTaken
	CauseSecret           = schema.CauseSecret
	CauseSecretFile       = schema.CauseSecretFile
	CauseSplit            = schema.CauseSplit
	CauseSecretHere       = schema.CauseSecretHere
	CauseSecretThere      = schema.CauseSecretThere
	CauseStateGone        = schema.CauseStateGone
	CauseStranger         = schema.CauseStranger
	CauseTCP              = schema.CauseTCP
	CauseUDP              = schema.CauseUDP
	CauseUnavailable      = schema.CauseUnavailable
	CauseVersion          = schema.CauseVersion
	ClientHaltHeader      = schema.ClientHaltHeader
	CodeBadEvent          = schema.CodeBadEvent
	CodeBadHost           = schema.CodeBadHost
	CodeBadID             = schema.CodeBadID
	CodeBadMethod         = schema.CodeBadMethod
	CodeBadOptions        = schema.CodeBadOptions
	CodeBadOrigin         = schema.CodeBadOrigin
	CodeBadRequest        = schema.CodeBadRequest
	CodeBadTarget         = schema.CodeBadTarget
	CodeBadTask           = schema.CodeBadTask
	CodeBadType           = schema.CodeBadType
	CodeCannotKeep        = schema.CodeCannotKeep
	CodeCannotRemove      = schema.CodeCannotRemove
	CodeClosing           = schema.CodeClosing
	CodeDamagedBlob       = schema.CodeDamagedBlob
	CodeDataTooLarge      = schema.CodeDataTooLarge
	CodeDiskFull          = schema.CodeDiskFull
	CodeDraining          = schema.CodeDraining
	CodeFull              = schema.CodeFull
	CodeInternal          = schema.CodeInternal
	CodeMemberAlive       = schema.CodeMemberAlive
	CodeNoAgent           = schema.CodeNoAgent
	CodeNoMajority        = schema.CodeNoMajority
	CodeNoMatch           = schema.CodeNoMatch
	CodeNoMember          = schema.CodeNoMember
	CodeNotFound          = schema.CodeNotFound
	CodeNotKept           = schema.CodeNotKept
	CodeUnknownAttempt    = schema.CodeUnknownAttempt
	CodeNotRepeatable     = schema.CodeNotRepeatable
	CodeNothingToRepeat   = schema.CodeNothingToRepeat
	CodeOwnerAway         = schema.CodeOwnerAway
	CodeEnded             = schema.CodeEnded
	CodeSealed            = schema.CodeSealed
	CodeSeveralIDs        = schema.CodeSeveralIDs
	CodeSeveralMembers    = schema.CodeSeveralMembers
	CodeStarting          = schema.CodeStarting
	CodeTaskFailed        = schema.CodeTaskFailed
	CodeTimeout           = schema.CodeTimeout
	CodeTooLarge          = schema.CodeTooLarge
	CodeTooMany           = schema.CodeTooMany
	CodeUnauthorized      = schema.CodeUnauthorized
	CodeUnknownBlob       = schema.CodeUnknownBlob
	CodeUnknownInvitation = schema.CodeUnknownInvitation
	CodeUnknownTask       = schema.CodeUnknownTask
	CodeWorkerToken       = schema.CodeWorkerToken
	CommandHeader         = schema.CommandHeader
	DefaultBenchInflight  = schema.DefaultBenchInflight
	DefaultBenchSizeBytes = schema.DefaultBenchSizeBytes
	DefaultReplySeconds   = schema.DefaultReplySeconds
	EventComplete         = schema.EventComplete
	EventMissed           = schema.EventMissed
	EventReceived         = schema.EventReceived
	EventTask             = schema.EventTask
	FeedBytes             = schema.FeedBytes
	FeedEvents            = schema.FeedEvents
	IncompleteHeader      = schema.IncompleteHeader
	JobParameter          = schema.JobParameter
	KeepHere              = schema.KeepHere
	KeeperAway            = schema.KeeperAway
	KeeperFollower        = schema.KeeperFollower
	KeeperJoining         = schema.KeeperJoining
	KeeperLeader          = schema.KeeperLeader
	KeeperLeaving         = schema.KeeperLeaving
	MaxBenchInflight      = schema.MaxBenchInflight
	MaxBenchN             = schema.MaxBenchN
	MaxBenchSize          = schema.MaxBenchSize
	MaxEventDataBytes     = schema.MaxEventDataBytes
	MaxReplySeconds       = schema.MaxReplySeconds
	NDJSON                = schema.NDJSON
	NoticesHeader         = schema.NoticesHeader
	PackingHeader         = schema.PackingHeader
	SizeHeader            = schema.SizeHeader
	SourcesHeader         = schema.SourcesHeader
	StreamAgain           = schema.StreamAgain
	StreamError           = schema.StreamError
	StreamNotice          = schema.StreamNotice
	StreamOutput          = schema.StreamOutput
	StreamResult          = schema.StreamResult
	StreamStarted         = schema.StreamStarted
	StreamSubmitted       = schema.StreamSubmitted
	TypeDir               = schema.TypeDir
	TypeSymlink           = schema.TypeSymlink
	TypeTree              = schema.TypeTree
	UnmatchedHeader       = schema.UnmatchedHeader
	WaitHeader            = schema.WaitHeader
)

// Variables of package schema, which documents them.
var (
	BenchGroups    = schema.BenchGroups
	ErrFeedClosed  = schema.ErrFeedClosed
	ErrNotLoopback = schema.ErrNotLoopback
	ErrWorkerToken = schema.ErrWorkerToken
)

// BriefOf calls [schema.BriefOf].
func BriefOf(r *tasks.Result) TaskStatus {
	return schema.BriefOf(r)
}

// ErrorOf calls [schema.ErrorOf].
func ErrorOf(err error) *Error {
	return schema.ErrorOf(err)
}

// FileType calls [schema.FileType].
func FileType(mode fs.FileMode) string {
	return schema.FileType(mode)
}

// IsAboutKeepers calls [schema.IsAboutKeepers].
func IsAboutKeepers(err error) bool {
	return schema.IsAboutKeepers(err)
}

// NewFeed calls [schema.NewFeed].
func NewFeed() *Feed {
	return schema.NewFeed()
}

// NewServer calls [schema.NewServer].
func NewServer(h http.Handler) *http.Server {
	return schema.NewServer(h)
}

// PageURL calls [schema.PageURL].
func PageURL(base, code string) string {
	return schema.PageURL(base, code)
}

// ParseRequest calls [schema.ParseRequest].
func ParseRequest(body []byte) (r SubmitRequest, err error) {
	return schema.ParseRequest(body)
}

// ParseTCP calls [schema.ParseTCP].
func ParseTCP(addr string) (netip.AddrPort, error) {
	return schema.ParseTCP(addr)
}

// RejectsJobParameter calls [schema.RejectsJobParameter].
func RejectsJobParameter(err error) bool {
	return schema.RejectsJobParameter(err)
}

// RetryFilesOf calls [schema.RetryFilesOf].
func RetryFilesOf(t *tasks.Task) *RetryFiles {
	return schema.RetryFilesOf(t)
}

// SpecOf calls [schema.SpecOf].
func SpecOf(t *tasks.Task) TaskSpec {
	return schema.SpecOf(t)
}

// StatusOf calls [schema.StatusOf].
func StatusOf(r *tasks.Result) TaskStatus {
	return schema.StatusOf(r)
}

// UnknownInvitation calls [schema.UnknownInvitation].
func UnknownInvitation(id string) error {
	return schema.UnknownInvitation(id)
}

// MaxUnavailable is the upper limit for AvailableRequest.ForSeconds.
const MaxUnavailable = schema.MaxUnavailable
