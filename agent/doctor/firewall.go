package doctor

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"github.com/scagent/scagent/membership/beacon"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// toolTimeout limits how long a firewall command may run.
const toolTimeout = 2 * time.Second

// host gives access to the firewall of this host. Tests replace it.
type host struct {
	system  string // runtime.GOOS
	has     func(program string) bool
	read    func(path string) string // returns "" if the file can't be read
	run     func(ctx context.Context, args ...string) (out string, ok bool)
	program func() (string, error) // os.Executable
}

var thisHost = host{
	system:  runtime.GOOS,
	program: os.Executable,
	has:     func(program string) bool { return find(program) != "" },
	read: func(path string) string {
		b, _ := os.ReadFile(path)
		return string(b)
	},
	run: func(ctx context.Context, args ...string) (string, bool) {
		ctx, cancel := context.WithTimeout(ctx, toolTimeout)
		defer cancel()

		cmd := exec.CommandContext(ctx, find(args[0]), args[1:]...)
		cmd.WaitDelay = time.Second
		out, err := cmd.Output()
		return string(out), err == nil
	},
}

// find returns the path of a program. It also searches directories that only root has in PATH.
func find(program string) string {
	for _, name := range []string{program, "/usr/sbin/" + program, "/sbin/" + program} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	return ""
}

// OpenPort returns the command that opens a port for TCP and UDP in this host's firewall, along
// with the UDP port for announcements. It returns "" if it finds no firewall tool. On macOS, the
// command admits this binary instead of a port, and is "" if the firewall is off.
func OpenPort(ctx context.Context, port uint16) string { return thisHost.openPort(ctx, port) }

// OpenPortElsewhere returns alternative commands for ufw, firewalld and nft that open a port on
// another host, whose firewall is unknown.
func OpenPortElsewhere(port uint16) string {
	return ufw(port) + ", or " + firewalld(port) + ", or " + nft(defaultChains, port)
}

// defaultChains contains the usual nftables chain for incoming packets.
var defaultChains = []string{"inet filter input"}

func (h *host) openPort(ctx context.Context, port uint16) string {
	switch h.system {
	case "windows":
		return openings(port, "netsh advfirewall firewall add rule name=scagent dir=in action=allow protocol=%s localport=%d", " && ")
	case "darwin":
		return h.admitProgram(ctx)
	case "linux":
	default:
		return ""
	}

	if h.has("ufw") && strings.Contains("\n"+h.read("/etc/ufw/ufw.conf"), "\nENABLED=yes") {
		return ufw(port)
	}
	if h.has("firewall-cmd") {
		if _, running := h.run(ctx, "firewall-cmd", "--state"); running {
			return firewalld(port)
		}
	}
	if h.has("nft") {
		if chains := h.closedChains(ctx); len(chains) > 0 {
			return nft(chains, port)
		}
	}

	switch {
	case h.has("iptables"):
		return openings(port, "iptables -I INPUT -p %s --dport %d -j ACCEPT", " && ")
	case h.has("nft"):
		return nft(defaultChains, port)
	}
	return ""
}

// appleFirewall controls the firewall of macOS.
const appleFirewall = "/usr/libexec/ApplicationFirewall/socketfilterfw"

// admitProgram returns the command that lets this binary through the macOS firewall, which filters
// by program rather than by port. It returns "" if the firewall is off.
func (h *host) admitProgram(ctx context.Context) string {
	state, ok := h.run(ctx, appleFirewall, "--getglobalstate")
	if !ok || strings.Contains(state, "disabled") {
		return ""
	}

	program, err := h.program()
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%[1]s --add %[2]q && %[1]s --unblockapp %[2]q", appleFirewall, program)
}

// mayDrop matches the expression of a rule that drops a packet or leads to other rules.
var mayDrop = text.MustCompile(`"(drop|reject|jump|goto)"`)

// closedChains returns the chains of nftables that may drop packets to this host.
func (h *host) closedChains(ctx context.Context) (chains []string) {
	out, ok := h.run(ctx, "nft", "-j", "list", "ruleset")
	var rules struct {
		Nftables []struct {
			Chain *struct{ Family, Table, Name, Hook, Policy string }
			Rule  *struct {
				Family, Table, Chain string
				Expr                 json.RawMessage
			}
		}
	}
	if !ok || json.Unmarshal([]byte(out), &rules) != nil {
		return nil
	}

	strict := map[string]bool{} // chains with rules that may drop packets
	for _, r := range rules.Nftables {
		if r.Rule != nil && mayDrop.Match(r.Rule.Expr) {
			strict[r.Rule.Family+" "+r.Rule.Table+" "+r.Rule.Chain] = true
		}
	}

	for _, r := range rules.Nftables {
		c := r.Chain
		filtersIPv4 := c != nil && (c.Family == "inet" || c.Family == "ip")
		if filtersIPv4 && c.Hook == "input" {
			name := c.Family + " " + c.Table + " " + c.Name
			if c.Policy == "drop" || strict[name] {
				chains = append(chains, name)
			}
		}
	}
	return chains
}

// openings formats one text for each protocol and port that an agent needs, and joins them.
func openings(port uint16, format, separator string) string {
	texts := []string{fmt.Sprintf(format, "tcp", port), fmt.Sprintf(format, "udp", port)}
	if port != beacon.Port {
		texts = append(texts, fmt.Sprintf(format, "udp", beacon.Port))
	}
	return strings.Join(texts, separator)
}

func firewalld(port uint16) string {
	return "firewall-cmd --permanent " + openings(port, "--add-port=%[2]d/%[1]s", " ") + " && firewall-cmd --reload"
}

func ufw(port uint16) string {
	if port != beacon.Port {
		return fmt.Sprintf("ufw allow %d && ufw allow %d/udp", port, beacon.Port)
	}
	return fmt.Sprintf("ufw allow %d", port)
}

func nft(chains []string, port uint16) string {
	var commands []string
	for _, c := range chains {
		if port != beacon.Port {
			commands = append(commands, fmt.Sprintf("nft insert rule %s udp dport %d accept", c, beacon.Port))
		}
		commands = append(commands, fmt.Sprintf("nft insert rule %s meta l4proto { tcp, udp } th dport %d accept", c, port))
	}
	return strings.Join(commands, " && ")
}
