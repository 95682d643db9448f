package api

// Cause identifies a problem that keeps nodes from seeing each other or from getting work. Scripts
// depend on the values, so add new ones but never change existing ones.
type Cause string

// The causes that a diagnosis can report, most important first: each one makes those after it
// irrelevant or less likely. CauseSplit is out of order, and ranks just before CauseSecret. For a
// worker that can't run tasks, the cause is its Member.Reason instead, such as disk-full.
const (
	CauseNoAgent     Cause = "no-agent"       // no agent runs on this host
	CausePortTaken   Cause = "port-taken"     // another program is using the agent's port
	CauseLoopback    Cause = "loopback"       // the agent is bound to an address that other hosts cannot reach
	CauseNoNetwork   Cause = "no-network"     // this host has no network on which agents look for each other
	CauseName        Cause = "name"           // a name or an address cannot be resolved
	CauseFarAway     Cause = "not-on-lan"     // a node without a secret connects only to its own networks
	CauseCertificate Cause = "certificate"    // this node's certificate has expired or expires soon
	CauseSecretHere  Cause = "secret-missing" // only the other node has a secret
	CauseSecretThere Cause = "secret-alone"   // only this node has a secret
	CauseSecret      Cause = "secret-differs" // the two nodes have different secrets
	CauseVersion     Cause = "version"        // the versions of the two nodes are incompatible
	CauseUDP         Cause = "udp-blocked"    // a firewall drops packets to the port
	CauseTCP         Cause = "tcp-blocked"    // a firewall drops connections to the port
	CauseMTU         Cause = "mtu"            // large packets are lost on the way
	CauseClock       Cause = "clock"          // the clocks of two hosts are far apart
	CauseNotRunning  Cause = "not-listening"  // the host answers, but no agent listens on the port
	CauseNoHost      Cause = "no-host"        // nothing answers at the address
	CauseStranger    Cause = "not-scagent"    // another program answers at the port
	CauseCluster     Cause = "cluster"        // the other node has a different cluster name
	CauseMulticast   Cause = "multicast"      // announcements of another node do not arrive
	CauseAlone       Cause = "alone"          // no other agent was found
	CauseStateGone   Cause = "state-gone"     // the state directory is missing, and the agent rejects tasks
	CauseDraining    Cause = "draining"       // the worker rejects new tasks because of scagent drain
	CauseUnavailable Cause = "unavailable"    // the worker was set unavailable
	CauseKeepers     Cause = "keepers"        // the keepers have no majority, or one is down or has an incomplete copy
	CauseSplit       Cause = "pool-split"     // conflicting runs of scagent remove have split the pool
	CauseSecretFile  Cause = "secret-file"    // the secret file still has the secret that scagent remove replaced
	CauseNoImages    Cause = "no-images"      // the policy requires images, and this host cannot run any
	CauseUnread      Cause = "unread-results" // results that nobody has downloaded exceed -retain-bytes
)

// Finding is a problem that keeps nodes from seeing each other or from getting work.
type Finding struct {
	Cause  Cause  `json:"cause"`
	Text   string `json:"text"`   // what is wrong, on one line
	Remedy string `json:"remedy"` // what to do, on one line
	// Command is the remedy as a command for this host, if there is one.
	Command string `json:"command,omitempty"`
	Addr    string `json:"addr,omitempty"` // the other node's address, if the problem involves one
}

// Diagnosis is the answer to GET /v1/doctor.
type Diagnosis struct {
	Findings []Finding `json:"findings"` // the most important first
	Checked  []string  `json:"checked"`  // what was examined, one line each

	// Remarks describe what this host can do, and how to add what it lacks. They are informational,
	// not problems.
	Remarks []string `json:"remarks,omitempty"`
}

// AddrsHeader lists the addresses, separated by commas, that GET /v1/doctor should connect to. It
// is a header rather than a query parameter because web pages from other sites can't send it.
const AddrsHeader = "Scagent-Addrs"
