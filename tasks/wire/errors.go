package wire

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Reasons why a link does not exist or has ended.
var (
	// ErrClosed: this node has closed the link or the hub.
	ErrClosed = errors.New("link closed")
	// ErrPeerClosed: the other node closed the link with a close frame.
	ErrPeerClosed = errors.New("connection closed by the other host")
	// ErrSilent: nothing was received for Config.Lease, or for ten times as long if the other
	// host's kernel still answers.
	ErrSilent = errors.New("nothing heard from the other host")
	// ErrSlowPeer: the other node does not read, or reads too slowly.
	ErrSlowPeer = errors.New("the other host has stopped reading")
	// ErrReplaced: the other node opened a new link in place of this one.
	ErrReplaced = errors.New("replaced by a newer connection")
	// ErrMalformed: the other node sent invalid data.
	ErrMalformed = errors.New("malformed frame")
	// ErrFrameTooLarge: a frame is longer than MaxFrameBytes. If a Send method returns it,
	// nothing was sent and the link stays.
	ErrFrameTooLarge = errors.New("frame too large")

	// ErrNotALink: the other program does not speak this protocol.
	ErrNotALink = errors.New("not a scagent connection")
	// ErrWrongNode: the address belongs to another node than the one dialled.
	ErrWrongNode = errors.New("a different host answered")
	// ErrOtherCluster: the two nodes belong to different clusters.
	ErrOtherCluster = errors.New("the node belongs to another cluster")
	// ErrVersion: the two nodes have no version of the protocol in common.
	ErrVersion = errors.New("no common protocol version (upgrade the older scagent)")
	// ErrCollision: both nodes dialled at the same time. This node waited for the other's link,
	// which did not come.
	ErrCollision = errors.New("both hosts connected at the same time")
	// ErrTooManyLinks: one of the two nodes has Config.MaxLinks links.
	ErrTooManyLinks = errors.New("too many connections")
	// ErrForbidden: Config.Check rejected the other node, or did not grant it a frame.
	ErrForbidden = errors.New("not allowed")
	// ErrSelf: another node has the id of this node, because a state directory was copied.
	ErrSelf = errors.New("the other host has the same ID as this one")
)

// closeCodes maps the code in a close frame to its error. New errors get new numbers.
var closeCodes = [256]error{
	1:  ErrPeerClosed,
	2:  ErrCollision,
	3:  ErrOtherCluster,
	4:  ErrVersion,
	5:  ErrTooManyLinks,
	6:  ErrForbidden,
	7:  ErrSelf,
	8:  ErrReplaced,
	9:  ErrMalformed,
	10: ErrFrameTooLarge,
}

// codeOf returns the number of err, or 1 if it has none.
func codeOf(err error) byte {
	code := slices.IndexFunc(closeCodes[:], func(e error) bool { return errors.Is(err, e) })
	return byte(max(1, code))
}

// isRoutineEnd reports whether one of the two nodes ended a link on purpose, for example because it
// stopped or no longer used the link. An operator needn't hear of that.
func isRoutineEnd(err error) bool {
	return errors.Is(err, ErrClosed) || errors.Is(err, ErrPeerClosed) ||
		errors.Is(err, ErrReplaced) || errors.Is(err, ErrTooManyLinks)
}

// PeerError is the reason that the other node gave when it rejected or closed the link.
type PeerError struct {
	Code uint8  // an index into closeCodes
	Text string // one line without control characters
}

// Error returns one line with the text of the other node.
func (e *PeerError) Error() string {
	return "the other host closed the connection: " + cmp.Or(e.Text, e.Unwrap().Error())
}

// Unwrap returns the error for the code (ErrOtherCluster, ErrVersion, ...), or ErrPeerClosed for
// an unknown code.
func (e *PeerError) Unwrap() error { return cmp.Or(closeCodes[e.Code], ErrPeerClosed) }

func appendClose(b []byte, err error) []byte {
	b, at := begin(b, typeClose)
	b = append(b, codeOf(err))
	b = append(b, phrase.Cut(err.Error(), MaxTextBytes)...)
	return end(b, at)
}

func decodeClose(b []byte) error {
	d := decoder{b: b}
	e := &PeerError{Code: d.u8()}
	e.Text = phrase.Clean(phrase.Cut(d.rest(), MaxTextBytes))
	if d.bad {
		return fmt.Errorf("%w: close without a code", ErrMalformed)
	}
	return e
}
