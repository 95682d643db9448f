package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/hashicorp/memberlist"

	"github.com/scagent/scagent/membership/internal/guard"
	"github.com/scagent/scagent/membership/seal"
)

// DefaultPort is the port that is assumed when an address to join has no port number.
const DefaultPort = 44201

// These limits on messages and on the pool are for scagent's own use.
const (
	MaxSendBytes      = 1200  // largest message for Pool.Send, so that it fits into one datagram
	MaxBroadcastBytes = 1000  // largest message for Pool.Broadcast; it must fit into a gossip packet
	MaxMembers        = 10000 // largest pool; further nodes are rejected

	// MaxVersionBytes is the maximum length of Config.Version. Nodes reject a member that announces
	// a longer version.
	MaxVersionBytes = 32

	maxClusterBytes = 64
	maxNameBytes    = 64 // maximum length of Config.Name
)

// A profile tunes failure detection to the network between the hosts. Set one in
// agent.Config.Profile. The default is ProfileLAN.
const (
	ProfileLAN   = "lan"   // one network; detects a silent node in about 7 s, a killed process in 2 s
	ProfileWAN   = "wan"   // slow, lossy paths; detects a silent node in about 45 s
	ProfileLocal = "local" // all nodes on one host
)

// Config is for scagent's own use; programs configure an agent with agent.Config instead. It holds
// the settings of a [Pool]. Start from [DefaultConfig]. [New] copies the Config, so later changes
// have no effect.
//
// The caller supplies the network: a stream listener, a packet socket and dial functions. Package
// agent/port provides sockets for a real network, and agent/port/memnet for tests. Callbacks must not
// call Leave or Close, which can deadlock: Close waits for the callbacks to return, and Leave waits
// for a running Close.
type Config struct {
	// ID is the node's id, which must be unique and survive restarts. It is required, and consists
	// of 26 characters of lower-case base32. An agent uses the first 26 characters of the SHA-256
	// of its Ed25519 key.
	ID string
	// Boot identifies this start of the node. It is required, and consists of up to 10 digits and
	// lower-case letters. Read as a base-36 number, it must grow with each start.
	Boot string
	// Name is the display name, 1 to 64 bytes of printable text. It is required.
	Name string
	// Cluster is the pool's name, at most 64 bytes. Nodes join only nodes with the same Cluster,
	// which keeps separate pools on one network apart. It is not a secret. Default: "default".
	Cluster string

	Roles     []Role   // what the node does; at least one role is required
	Slots     int      // how many tasks it runs at once, from 0 to about a million
	Version   string   // scagent's version, at most MaxVersionBytes long
	Traits    Traits   // the initial flags; Pool.SetTrait changes them
	Available bool     // whether a worker initially accepts tasks
	Document  Document // the initial data and facts; Pool.SetDocument changes them

	// Listener accepts gossip's TCP streams, and Packets is its UDP socket. Both are required. New
	// takes ownership of them, and Close closes them.
	Listener net.Listener
	Packets  net.PacketConn
	// Dial opens a gossip stream to addr, which has the form "ip:port". node is the id of the node
	// that must answer there, or empty to accept any node. It is required.
	Dial func(ctx context.Context, node, addr string) (net.Conn, error)
	// DialNode connects to the member with the given id by any route, including relays. It is
	// required, and is used for gossip with members that accept no connections.
	DialNode func(ctx context.Context, node string) (net.Conn, error)
	// HTTP fetches the documents of other members. The host in each URL is a member's id. It is
	// required, and must not decompress responses.
	HTTP http.RoundTripper
	// Relays forwards packets to members that can't receive them directly. It is required if
	// GossipKeys is set, and unused otherwise.
	Relays Relays
	// GossipKeys returns the encryption keys of a pool with a secret. Outgoing packets are
	// encrypted with the first key, and incoming packets are dropped unless one of the keys
	// decrypts them. The function is called for each packet, and must return at least one key. It
	// doesn't apply to streams, which Dial and Listener must secure. Default: packets aren't
	// encrypted.
	GossipKeys func() []seal.Key
	// Advertise is the address at which others reach this node. If there are several, list up to
	// MaxEndpoints of them in Endpoints instead, best first. One of the two fields is required.
	// Pool.SetEndpoints changes the addresses later.
	Advertise netip.AddrPort
	Endpoints []netip.AddrPort
	// Rank rates how easily this node can reach an address. A member's addresses with a lower rank
	// are tried first, but addresses with a negative rank are used only if the member has no
	// others. Rank must return quickly. Default: all addresses are equal.
	Rank func(netip.Addr) int
	// Allow returns an error if members must not announce an address. It is called for every
	// announcement, and must not block. Default: every valid host address is allowed.
	Allow func(netip.Addr) error

	// Seeds lists the addresses through which to join the pool. Each has the form host, host:port,
	// [v6]:port, srv:NAME or http(s)://tracker:port, and a host name may resolve to several
	// addresses. Each seed is retried until it answers, without a time limit, and again whenever
	// the node is alone in its pool.
	Seeds []string
	// Hosts asks the tracker at url for addresses of the form "host:port". It is
	// required if a seed is a URL.
	Hosts func(ctx context.Context, url string) ([]string, error)
	// Resolver resolves the host names and SRV records in Seeds. Default: the system's resolver,
	// which falls back on the getent program for names from sources such as multicast DNS.
	Resolver Resolver
	// PeersFile is the path of a file that stores the known members across restarts, so that the
	// node can rejoin its pool without a seed. By default, nothing is stored.
	PeersFile string
	// WriteFile is used to write PeersFile. Default: os.WriteFile, which can leave a partial file
	// after a crash.
	WriteFile func(name string, content []byte, mode fs.FileMode) error

	// OnEvent receives membership changes in order, from one goroutine. While a call
	// runs, further changes to the same member are merged. The first events are about
	// this node itself. Default: events are ignored.
	OnEvent func(Event)
	// OnMessage receives the messages that other members send with Send, Broadcast and
	// BroadcastLatest. It is called from a single goroutine. While a call runs, up to 1024 messages
	// are queued, and further messages are dropped and counted. from is the sender's id as the
	// message claims it, and is not authenticated. Default: messages are ignored.
	OnMessage func(from string, msg []byte)

	// Profile is ProfileLAN, ProfileWAN or ProfileLocal. Default: ProfileLAN.
	Profile string
	// LeftTTL is how long a member that left stays listed. Default: 1 minute.
	LeftTTL time.Duration
	// FailedTTL is how long a member that failed stays listed. Default: 1 hour.
	FailedTTL time.Duration
	// RejoinTTL is how long this node keeps trying to reach a failed member, even after the member
	// is no longer listed. Default: 72 hours.
	RejoinTTL time.Duration
	// Logger receives the log. Default: no log.
	Logger *log.Logger
}

// Resolver is for scagent's own use. It contains the methods of net.Resolver that are needed to
// resolve Config.Seeds.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
	LookupSRV(ctx context.Context, service, proto, name string) (string, []*net.SRV, error)
}

// DefaultConfig is for scagent's own use. It returns a Config with the defaults filled in, to which
// the caller must add the node's identity and network.
func DefaultConfig() Config {
	return Config{
		Cluster:   "default",
		Roles:     []Role{RoleWorker, RoleMaster},
		Available: true,
		Profile:   ProfileLAN,
		Resolver:  systemResolver{net.DefaultResolver},
		LeftTTL:   time.Minute,
		FailedTTL: time.Hour,
		RejoinTTL: 72 * time.Hour,
		WriteFile: os.WriteFile,
		OnEvent:   func(Event) {},
		OnMessage: func(string, []byte) {},
	}
}

// complete returns a checked copy of c with defaults for missing fields. The defaults for OnEvent,
// OnMessage and WriteFile come only from DefaultConfig.
func (c Config) complete() (Config, error) {
	d := DefaultConfig()
	c.Cluster = cmp.Or(c.Cluster, d.Cluster)
	c.Profile = cmp.Or(c.Profile, d.Profile)
	c.Resolver = cmp.Or(c.Resolver, d.Resolver)
	c.LeftTTL = cmp.Or(c.LeftTTL, d.LeftTTL)
	c.FailedTTL = cmp.Or(c.FailedTTL, d.FailedTTL)
	c.RejoinTTL = cmp.Or(c.RejoinTTL, d.RejoinTTL)
	c.Logger = cmp.Or(c.Logger, log.New(io.Discard, "", 0))

	c.Roles = slices.Clone(c.Roles)
	c.Seeds = slices.Clone(c.Seeds)

	if len(c.Endpoints) == 0 {
		c.Endpoints = []netip.AddrPort{c.Advertise}
	}
	c.Endpoints = normalizeEndpoints(c.Endpoints)
	return c, c.check()
}

// Validate is for scagent's own use. It returns an error if a field that is known before the port
// is opened is invalid. These fields are Name (unless it is empty), Cluster, Version, Roles, Slots,
// Document, Seeds and Profile. [New] also checks the identity, the network and the TTLs.
func (c *Config) Validate() error {
	err := errors.Join(
		checkText("Name", c.Name, maxNameBytes),
		checkText("Cluster", c.Cluster, maxClusterBytes),
		checkText("Version", c.Version, MaxVersionBytes),
	)
	if err != nil {
		return fmt.Errorf("config: %w", err)
	}

	if len(c.Roles) == 0 {
		return errors.New("config: Roles is empty: expected at least one of worker, master and tracker")
	}
	for _, r := range c.Roles {
		if !slices.Contains(roles[:], r) {
			return fmt.Errorf("config: invalid role %q in Roles: expected worker, master or tracker", r)
		}
	}

	if c.Slots < 0 || c.Slots > maxSlots {
		return fmt.Errorf("config: invalid Slots %d: expected 0 to %d", c.Slots, maxSlots)
	}

	if _, err := c.Document.encode(); err != nil {
		return fmt.Errorf("config: Document: %w", err)
	}
	if _, err := parseSeeds(c.Seeds); err != nil {
		return err
	}
	_, err = c.memberlist()
	return err
}

func (c *Config) check() error {
	if !guard.ValidID(c.ID) {
		return fmt.Errorf("config: invalid ID %q: expected %d characters of lower-case base32", c.ID, guard.IDChars)
	}
	if !guard.ValidBoot(c.Boot) {
		return fmt.Errorf("config: invalid Boot %q: expected 1 to %d digits and lower-case letters", c.Boot, guard.MaxBootChars)
	}
	if c.Name == "" {
		return errors.New("config: Name is empty: expected a display name, such as the host name")
	}

	canReceive := c.Listener != nil && c.Packets != nil
	canConnect := c.Dial != nil && c.DialNode != nil && c.HTTP != nil
	if !canReceive || !canConnect {
		return errors.New("config: Listener, Packets, Dial, DialNode and HTTP are all required")
	}
	if err := checkEndpoints(c.Endpoints); err != nil {
		return fmt.Errorf("config: Advertise: %w; hint: use the address at which other hosts reach this one", err)
	}

	if c.LeftTTL < 0 || c.FailedTTL < 0 || c.RejoinTTL < 0 {
		return fmt.Errorf("config: LeftTTL (%v), FailedTTL (%v) and RejoinTTL (%v) can't be negative", c.LeftTTL, c.FailedTTL, c.RejoinTTL)
	}
	return c.Validate()
}

// label returns the memberlist label, which separates clusters and incompatible versions of gossip.
// It is "scagent/2/" followed by the cluster's name. The prefix avoids collisions with other
// programs that use memberlist.
func (c *Config) label() string { return "scagent/2/" + c.Cluster }

// memberlist returns memberlist's configuration for the profile, without the fields that depend on
// a running Pool.
//
// A node speaks version 2 of memberlist's protocol, but announces that it understands versions 1 to
// 5. memberlist therefore also uses TCP pings, nacks and checksums.
func (c *Config) memberlist() (*memberlist.Config, error) {
	var m *memberlist.Config
	switch c.Profile {
	case ProfileLAN:
		m = memberlist.DefaultLANConfig()
		// Half of memberlist's default: a push/pull that takes longer on a LAN will not
		// succeed.
		m.TCPTimeout = 5 * time.Second
	case ProfileWAN:
		m = memberlist.DefaultWANConfig()
		m.TCPTimeout = 20 * time.Second
		m.GossipInterval = 200 * time.Millisecond
	case ProfileLocal:
		m = memberlist.DefaultLocalConfig()
		// One second is too short for a busy host.
		m.TCPTimeout = 5 * time.Second
	default:
		return nil, fmt.Errorf("config: invalid Profile %q: expected %s, %s or %s", c.Profile, ProfileLAN, ProfileWAN, ProfileLocal)
	}

	if c.Profile != ProfileWAN {
		// Gossip to more nodes than memberlist's LAN default: metadata is large here, so a
		// packet holds only about two announcements. Idle nodes send nothing, so this costs
		// little.
		m.GossipInterval = 200 * time.Millisecond
		m.GossipNodes = 8
	}

	m.Name = guard.Name(c.ID, c.Boot)
	m.Label = c.label()
	m.RequireNodeNames = true
	m.EnableCompression = false // the guard rejects compressed messages
	if c.GossipKeys != nil {
		m.UDPBufferSize -= seal.Overhead + relayHeaderBytes
	}

	m.DeadNodeReclaimTime = 5 * time.Second
	m.DelegateProtocolMin = 1
	m.DelegateProtocolMax = 1
	m.DelegateProtocolVersion = 1

	at := GossipAddr(c.ID)
	m.BindPort = int(at.Port())
	m.AdvertiseAddr = at.Addr().String()
	m.AdvertisePort = int(at.Port())
	return m, nil
}

// checkHostAddr returns an error if a cannot be the address of a host.
func checkHostAddr(a netip.AddrPort) error {
	ip := a.Addr()
	switch {
	case !ip.IsValid():
		return errors.New("no address")
	case ip.Zone() != "":
		return errors.New("an address with a zone is valid only on its own host")
	case ip.IsUnspecified(), ip.IsMulticast(), ip == netip.AddrFrom4([4]byte{255, 255, 255, 255}):
		return errors.New("not the address of a host")
	case a.Port() == 0:
		return errors.New("port 0")
	}
	return nil
}

// checkText returns an error if s is too long, is not UTF-8 or has unprintable characters.
func checkText(field, s string, maxBytes int) error {
	switch {
	case len(s) > maxBytes:
		return fmt.Errorf("%s is too long: %d bytes, and the limit is %d", field, len(s), maxBytes)
	case !utf8.ValidString(s):
		return fmt.Errorf("%s %q isn't valid UTF-8", field, s)
	case strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }):
		return fmt.Errorf("%s %q contains unprintable characters", field, s)
	}
	return nil
}
