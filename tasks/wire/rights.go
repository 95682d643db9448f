package wire

import (
	"fmt"
	"maps"
	"net"
	"slices"
)

// Rights is a set of bits that says which frames the other node of a link may send. Config.Check
// grants them.
type Rights uint8

const (
	// Member allows a node to greet, ping, close and call (see Link.SendCall). Every link has it.
	Member Rights = 1 << iota
	// Submit allows a node to run tasks on this one.
	Submit
	// Work allows a node to report on attempts. Master and worker check which ones: each
	// accepts frames about an attempt only from the node with which it shares the attempt.
	Work

	// AllRights is for pools in which all nodes are trusted alike.
	AllRights = Member | Submit | Work
)

// frameTypes gives, for each frame type, the right that the sender needs: Submit for a master's
// frames, and Work for a worker's. Types without an entry are unknown, and are skipped. bytes is
// the length of the body, or 0 if it varies.
var frameTypes = [256]struct {
	right Rights
	bytes int
}{
	typeHello: {right: Member},
	typeClose: {right: Member},
	typePing:  {Member, pingBytes},
	typeCall:  {Member, callBytes},

	typeOffer:    {right: Submit},
	typeGrant:    {Submit, keyBytes},
	typeWindow:   {Submit, keyBytes + 4},
	typeAck:      {right: Submit},
	typeRecall:   {right: Submit},
	typeCancel:   {Submit, keyBytes + 1},
	typeReattach: {right: Submit},
	typeTerms:    {right: Submit},
	typeDetach:   {Submit, keyBytes + 8},
	typeAnnounce: {right: Submit},
	typeWiden:    {Submit, keyBytes + 4},

	typeAccept:    {Work, keyBytes + 1},
	typeReject:    {right: Work},
	typeStarted:   {Work, keyBytes},
	typeOutput:    {right: Work},
	typeResult:    {right: Work},
	typeGivenBack: {right: Work},
	typeState:     {right: Work},
	typeFault:     {Work, keyBytes + 1},
	typePreparing: {right: Work},
	typeSetupLog:  {right: Work},
	typeDropped:   {Work, droppedBytes},
	typeHolders:   {right: Work},
	typeCause:     {right: Work},
	typeCost:      {right: Work},

	typeReservations: {right: Work},
	typeSpaceFreed:   {right: Work},

	typeAskInventory: {Submit, 4},
	typeInventory:    {right: Work},
	typeHashed:       {right: Submit},
	typeTempDetails:  {right: Work},

	typeCheckpointAnswer:  {right: Submit},
	typeCheckpoint:        {right: Work},
	typeCheckpointProblem: {right: Work},
	typeCheckpointResults: {right: Work},

	typePhase: {right: Work},
	typeMove:  {Submit, keyBytes},
	typeSpeed: {Work, 8},
}

// check sets the rights of peer to those that Config.Check grants. It returns an error if
// Config.Check rejects the node.
func (h *Hub) check(conn net.Conn, peer *hello) error {
	peer.rights = AllRights
	if h.cfg.Check == nil {
		return nil
	}

	r, err := h.cfg.Check(conn, peer.Hello)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrForbidden, err)
	}
	peer.rights = r | Member
	return nil
}

// PeerRights returns the rights that the node at the other end has proved.
func (l *Link) PeerRights() Rights { return l.peer.rights }

// Recheck calls Config.Check, which must be set, again for every link, and closes links that it rejects or for
// which it grants other rights than before.
func (h *Hub) Recheck() {
	h.mu.Lock()
	links := slices.Collect(maps.Values(h.links))
	h.mu.Unlock()

	for _, l := range links {
		if l.peer.Node == h.cfg.Self.Node || l.Err() != nil {
			continue
		}

		granted, err := h.cfg.Check(l.conn, l.peer.Hello)
		if err != nil || granted|Member != l.peer.rights {
			l.fail(fmt.Errorf("%w: the host is no longer accepted, or its rights have changed", ErrForbidden))
		}
	}
}
