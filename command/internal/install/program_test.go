package install

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"debug/elf"
	"encoding/binary"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/scagent/scagent/command/internal/cmdtest"
)

// The flags of processors with the levels of amd64.
const (
	flagsV1 = "fpu sse sse2 pni"
	flagsV2 = flagsV1 + " cx16 lahf_lm popcnt sse4_1 sse4_2 ssse3 avx"
	flagsV3 = flagsV2 + " abm avx2 bmi1 bmi2 f16c fma movbe xsave"
	flagsV4 = flagsV3 + " avx512bw avx512cd avx512dq avx512f avx512vl"
)

// built returns an ELF file that has only the build information of scagent. settings are such as "GOOS=linux GOARCH=arm".
func built(version, settings string) []byte {
	const sentinel = "0123456789abcdef"
	module := sentinel + "path\t" + mainPath + "\nmod\t" + mainPath + "\t" + version + "\t\n"
	for s := range strings.FieldsSeq(settings) {
		module += "build\t" + s + "\n"
	}
	module += sentinel

	info := make([]byte, 32)
	copy(info, "\xff Go buildinf:\x08\x02")
	for _, s := range []string{"go1.25", module} {
		info = append(binary.AppendUvarint(info, uint64(len(s))), s...)
	}

	// The sections are the empty first one, the names of the sections, and the build information.
	const names = "\x00.go.buildinfo\x00"
	const namesAt, infoAt = 64 + 56 + 3*64, 64 + 56 + 3*64 + uint64(len(names))
	size := uint64(len(info))

	header := elf.Header64{Version: 1, Phoff: 64, Phentsize: 56, Phnum: 1, Shoff: 64 + 56, Shentsize: 64, Shnum: 3, Shstrndx: 1}
	copy(header.Ident[:], elf.ELFMAG+"\x02\x01\x01")
	segment := elf.Prog64{Type: uint32(elf.PT_LOAD), Flags: uint32(elf.PF_W), Off: infoAt, Vaddr: 4096, Filesz: size, Memsz: size}
	sections := []elf.Section64{
		{},
		{Type: uint32(elf.SHT_STRTAB), Off: namesAt, Size: uint64(len(names))},
		{Name: 1, Type: uint32(elf.SHT_PROGBITS), Off: infoAt, Addr: 4096, Size: size},
	}

	var file bytes.Buffer
	binary.Write(&file, binary.LittleEndian, header)
	binary.Write(&file, binary.LittleEndian, segment)
	binary.Write(&file, binary.LittleEndian, sections)
	file.WriteString(names)
	return append(file.Bytes(), info...)
}

// archived returns an archive with a page of the manual, and a file with this name.
func archived(name string, contents []byte) []byte {
	var file bytes.Buffer
	zipped := gzip.NewWriter(&file)
	files := tar.NewWriter(zipped)

	files.WriteHeader(&tar.Header{Name: "release/README.md"})
	files.WriteHeader(&tar.Header{Name: "release/" + name, Size: int64(len(contents))})
	files.Write(contents)

	files.Close()
	zipped.Close()
	return file.Bytes()
}

// directoryOf returns a new directory with these files.
func directoryOf(t *testing.T, files map[string][]byte) string {
	t.Helper()
	dir := t.TempDir()
	for name, contents := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, contents, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

var (
	forAMD64   = built("v1.2.3", "GOOS=linux GOARCH=amd64 GOAMD64=v1")
	forAMD64v3 = built("v1.2.3", "GOOS=linux GOARCH=amd64 GOAMD64=v3")
	forARM64   = built("v1.2.3", "GOOS=linux GOARCH=arm64")
	forARMv6   = built("v1.2.3", "GOOS=linux GOARCH=arm GOARM=6")
	forARMv7   = built("v1.2.3", "GOOS=linux GOARCH=arm GOARM=7,hardfloat")
	forMac     = built("v1.2.3", "GOOS=darwin GOARCH=arm64")
)

// releaseDirectory has programs in all forms, and other files.
func releaseDirectory(t *testing.T) string {
	return directoryOf(t, map[string][]byte{
		"scagent_1.2.3_darwin_arm64.tar.gz": archived("scagent", forMac),
		"scagent_1.2.3_linux_amd64.tar.gz":  archived("scagent", forAMD64),
		"scagent_1.2.3_linux_armv6.tar.gz":  archived("scagent", forARMv6),
		"scagent_1.2.3_linux_armv7.tar.gz":  archived("scagent", forARMv7),
		"scagent_linux_arm_7/scagent":       forARMv7,
		"scagent_linux_arm64/scagent":       forARM64,
		"scagent_tuned":                     forAMD64v3,
		"scagent-1.2.3.tar.gz":              archived("main.go", []byte("package main")),
		"scagent_1.2.3_amd64.deb":           []byte("!<arch>"),
		"other.tar.gz":                      []byte("damaged"),
	})
}

func TestEachHostGetsItsProgramFromDirectory(t *testing.T) {
	programs, err := readPrograms(releaseDirectory(t))
	if err != nil || len(programs) != 6 {
		t.Fatalf("readPrograms = %d programs, %v; want 6", len(programs), err)
	}

	for _, c := range []struct {
		name, uname, flags string
		want               []byte
	}{
		{"Pi Zero", "Linux armv6l", "", forARMv6},
		{"Pi 2", "Linux armv7l", "", forARMv7},
		{"32 bits on arm64", "Linux armv8l", "", forARMv7},
		{"Pi 5", "Linux aarch64", "", forARM64},
		{"amd64 v1", "Linux x86_64", flagsV1, forAMD64},
		{"amd64 v2", "Linux x86_64", flagsV2, forAMD64},
		{"amd64 v3", "Linux x86_64", flagsV3, forAMD64v3},
		{"amd64 v4", "Linux x86_64", flagsV4, forAMD64v3},
		{"amd64 of unknown level", "Linux x86_64", "", forAMD64},
		{"Mac", "Darwin arm64", "", forMac},
	} {
		t.Run(c.name, func(t *testing.T) {
			p, err := chooseProgram(programs, kindOfHost(c.uname, c.flags))
			if err != nil {
				t.Fatal(err)
			}
			file, err := p.open()
			if err != nil {
				t.Fatal(err)
			}
			defer file.Close()

			if got, err := io.ReadAll(file); err != nil || !bytes.Equal(got, c.want) {
				t.Errorf("the host gets %s for %s, %v", p.path, p.kind, err)
			}
		})
	}
}

func TestProgramAboveLevelOfHostIsRejected(t *testing.T) {
	programs := []*program{{kind: kind{"linux", "arm", 7}}, {kind: kind{"linux", "amd64", 3}}}
	for host, want := range map[kind]string{
		kindOfHost("Linux armv6l", ""):      "GOARCH=arm GOARM=6 go build -o scagent-linux-armv6 ",
		kindOfHost("Linux x86_64", flagsV2): "the host needs a binary for linux/amd64v2, but you only have linux/amd64v3 and linux/armv7;",
	} {
		if _, err := chooseProgram(programs, host); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("chooseProgram for %s = %v; want %q", host, err, want)
		}
	}
}

func TestNamedProgramPrecedesRunningOne(t *testing.T) {
	named := &program{kind: kind{"linux", "arm", 6}}
	running := &program{kind: kind{"linux", "arm", 7}, isRunning: true}

	if p, err := chooseProgram([]*program{named, running}, kindOfHost("Linux armv7l", "")); p != named {
		t.Errorf("chooseProgram = %+v, %v; want the named program", p, err)
	}
}

func TestUnusableDirectoryError(t *testing.T) {
	whole := archived("scagent", forARM64)
	wrongChecksum := slices.Clone(whole)
	wrongChecksum[len(whole)-8]++

	for _, c := range []struct {
		name  string
		files map[string][]byte
		want  string
	}{
		{"no program", map[string][]byte{"scagent.deb": nil}, "contains no scagent binary"},
		{"truncated archive", map[string][]byte{"scagent": forAMD64, "scagent.tar.gz": whole[:len(whole)/2]}, "download the release archive again"},
		{"wrong checksum", map[string][]byte{"scagent.tar.gz": wrongChecksum}, "invalid checksum"},
		{"two versions", map[string][]byte{"scagent": forAMD64, "scagent-old": built("v1.0.0", "GOOS=linux GOARCH=arm64")}, "keep one version"},
	} {
		if _, err := readPrograms(directoryOf(t, c.files)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: readPrograms = %v; want %q", c.name, err, c.want)
		}
	}
}

// mixedSSH replaces ssh. The name of a host is its processor. It saves the program that each host receives.
const mixedSSH = `#!/bin/sh
for line; do host=$last last=$line; done
case $line in *'cat >'*) exec cat >"$0.$host" ;; esac
case $(cat) in
*'say system'*) printf 'scagent-install %s\n' "system Linux $host" 'flags ` + flagsV2 + `' 'as root' 'manager systemd' ;;
*) echo '{"id":"a"}' ;;
esac
`

func TestOneCommandInstallsOnSeveralKinds(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("SKIPPED: the program that stands for ssh is a shell script")
	}
	ssh := filepath.Join(directoryOf(t, map[string][]byte{"ssh": []byte(mixedSSH)}), "ssh")
	dir := directoryOf(t, map[string][]byte{
		"scagent_armv6.tar.gz": archived("scagent", forARMv6),
		"scagent_armv7.tar.gz": archived("scagent", forARMv7),
		"scagent_v2":           built("v1.2.3", "GOOS=linux GOARCH=amd64 GOAMD64=v2"),
		"scagent_v1":           forAMD64,
		"scagent_v3":           forAMD64v3,
	})

	c := cmdtest.NewConsole("")
	args := []string{"install", "-no-secret", "-ssh", ssh, "-binary", dir, "armv6l", "armv7l", "x86_64", "--", "-slots", "1"}
	if status := cmdtest.Run(&c.Env, args); status != 0 {
		t.Fatalf("install = %d\n%s%s", status, c.Out.String(), c.Err.String())
	}

	for host, want := range map[string]string{"armv6l": "linux/armv6", "armv7l": "linux/armv7", "x86_64": "linux/amd64v2"} {
		if p, err := readProgram(ssh + "." + host); err != nil || p.kind.String() != want {
			t.Errorf("%s received %+v, %v; want %s", host, p, err, want)
		}
	}
}

func TestDryRunUnpacksArchive(t *testing.T) {
	programs, err := readPrograms(releaseDirectory(t))
	if err != nil {
		t.Fatal(err)
	}

	in := &installer{shell: &shell{ssh: []string{"ssh"}}, prefix: "/usr/local", programs: programs}
	script := in.dryRun([]string{"root@web1"})
	for _, want := range []string{"#   linux/armv6 ", " -- release/scagent | ssh "} {
		if !strings.Contains(script, want) {
			t.Errorf("the dry run lacks %q:\n%s", want, script)
		}
	}
}
