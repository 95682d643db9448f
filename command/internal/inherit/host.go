package inherit

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// names returns a pattern that matches whole names, in either case. Each part lists expressions that
// are separated by spaces.
func names(parts ...string) text.Regexp {
	return text.MustCompile(`(?i)^(` + strings.Join(strings.Fields(strings.Join(parts, " ")), "|") + `)$`)
}

// ofHost matches the variables that are never sent.
var ofHost = names(
	// The host and its devices.
	`PATH HOME USERPROFILE TMPDIR TMP TEMP PWD OLDPWD HOST(NAME|TYPE) OSTYPE MACHTYPE DOCKER_(HOST|CONTEXT|CERT_PATH|TLS_VERIFY)`,
	`.*_VISIBLE_(DEVICES|CORES|CHIPS|MODULES) CUDA_DEVICE_ORDER GPU_DEVICE_ORDINAL ZE_AFFINITY_MASK ONEAPI_DEVICE_SELECTOR`,
	`(SLURM|PBS|KUBERNETES)_.* (LD|DYLD)_.*`,

	// Its way to the network.
	`(HTTPS?|FTP|ALL|NO)_PROXY SSL_CERT_.* .*_CA_BUNDLE NODE_EXTRA_CA_CERTS NODE_USE_ENV_PROXY PIP_CERT GIT_SSL_CA.* CARGO_HTTP_(CAINFO|PROXY)`,
	`npm_config_(cafile|(https_|no)?proxy)`,

	// The login and the desktop.
	`USER(NAME|DOMAIN.*)? LOGNAME UID SHELL MAIL LANG(UAGE)? LC_.* MOTD_SHOWN EDITOR VISUAL BROWSER (XDG|SSH|SUDO|DBUS|GPG|WSL2?)_.* WSLENV`,
	`(WAYLAND_)?DISPLAY XAUTHORITY XMODIFIERS XCURSOR_.* (DESKTOP|GNOME|KDE|GIO_LAUNCHED|GDM|IM_CONFIG)_.* GDMSESSION SESSION_MANAGER`,
	`(GTK|QT|CLUTTER)_(IM_MODULES?|MODULES|ACCESSIBILITY) WINDOW(ID|PATH) PULSE_SERVER`,
	`INVOCATION_ID JOURNAL_STREAM SYSTEMD_.* MANAGERPID(FDID)? NOTIFY_SOCKET LISTEN_(FDS|PID|FDNAMES) MEMORY_PRESSURE_.*`,

	// macOS and Windows.
	`XPC_.* COMMAND_MODE SECURITYSESSIONID LaunchInstanceID MallocNanoZone OSLogRateLimit HOMEBREW_.* SDKROOT DEVELOPER_DIR`,
	`COMSPEC PATHEXT WINDIR SYSTEM(ROOT|DRIVE) COMPUTERNAME (LOCAL)?APPDATA HOME(DRIVE|PATH) (Common)?PROGRAM(DATA|FILES|W6432)`,
	`NUMBER_OF_PROCESSORS ALLUSERSPROFILE DriverData LOGONSERVER SESSIONNAME OneDrive.* PSModulePath`,

	// The terminal and the editor.
	`TERM TERM_.* TERMINFO.* TERMCAP TERMINAL_EMULATOR COLORTERM COLORFGBG LINES COLUMNS (GIT_|MAN)?PAGER CLICOLOR(_FORCE)? FORCE_COLOR`,
	`TMUX.* STY ZELLIJ.* (ITERM|KITTY|WEZTERM|ALACRITTY|GHOSTTY|KONSOLE|VTE|WT|WARP)_.*`,
	`(VSCODE|CURSOR|INTELLIJ|PYCHARM|PYDEVD|JPY|ZED)_.* BUNDLED_DEBUGPY_PATH ELECTRON_RUN_AS_NODE ORIGINAL_XDG_.* CHROME_DESKTOP`,
	`INSIDE_EMACS N?VIM(RUNTIME)? MYVIMRC IDEA_INITIAL_DIRECTORY`,

	// The shell, and the programs that change it.
	`_.* SHLVL SHELLOPTS SHELL_SESSION.* BASH.* ZSH.* ZDOTDIR USER_ZDOTDIR FPATH CDPATH IFS PS[0-4] PROMPT_COMMAND INPUTRC`,
	`HIST(FILE|SIZE|FILESIZE|CONTROL|IGNORE|TIMEFORMAT) LS_?COLORS LESS(OPEN|CLOSE|_TERMCAP_.*)? (MAN|INFO)PATH`,
	`(DIRENV|STARSHIP|ATUIN|FZF|P9K|MISE|ASDF|LMOD|NIX)_.* IN_NIX_SHELL MODULEPATH.* MODULESHOME LOADEDMODULES`,

	// Version managers, and what Python and its libraries set for themselves.
	`CONDA (CONDA|MAMBA|PYENV|NVM|FNM|RBENV|SDKMAN)_.* .*_CONDA_BACKUP VIRTUAL_ENV_.* PYTHON[A-Z]+ PYTEST_.* KMP_(DUPLICATE_LIB_OK|INIT_AT_FORK)`,

	// git, when it runs a hook, and its way to this user's keys.
	`GIT_(DIR|WORK_TREE|INDEX_FILE|PREFIX|EXEC_PATH|COMMON_DIR|NAMESPACE|QUARANTINE_PATH|REFLOG_ACTION|EDITOR|ASKPASS)`,
	`GIT_(OBJECT_DIRECTORY|ALTERNATE_OBJECT_DIRECTORIES|CONFIG.*|SSH.*|PUSH_.*)`,

	// A CI runner's own files.
	`GITHUB_(ENV|PATH|OUTPUT|STATE|STEP_SUMMARY|EVENT_PATH|ACTION_PATH) ACTIONS_.* AGENT_TOOLSDIRECTORY Image(OS|Version)`,
	`CI_SERVER_TLS_.* GITLAB_FEATURES RUNNER_(TEMP.*|TOOL_CACHE|OS|ARCH|NAME|WORKSPACE|ENVIRONMENT|TRACKING_ID|PERFLOG|USER)`,
)

// changesResults matches the exceptions to ofHost.
var changesResults = names(
	`TZ LC_ALL LC_COLLATE PYTEST_(ADDOPTS|PLUGINS|DISABLE_PLUGIN_AUTOLOAD) PYTHON(WARNINGS|HASHSEED|OPTIMIZE|IOENCODING|UTF8|DEVMODE)`,
	`_JAVA_OPTIONS _R_CHECK_.*`,
)

// ofEnclosing lists what a program leaves in the environment of its children. A user may also set
// these variables, so they stay behind only if the program's marker is there.
var ofEnclosing = map[string]text.Regexp{
	"MAKELEVEL":           names(`MAKE(LEVEL|FLAGS|OVERRIDES|_TERM.*|_RESTARTS)? MFLAGS CARGO_MAKEFLAGS`),
	"npm_lifecycle_event": names(`npm_.* INIT_CWD NODE COLOR`),
	"PATHEXT":             names(`OS PUBLIC PROMPT PROCESSOR_.*`),                           // Windows
	"STY":                 names(`WINDOW`),                                                  // screen
	"HOSTTYPE":            names(`HOST`),                                                    // tcsh
	"CONDA_BUILD_SYSROOT": names(`HOST BUILD (build|host)_alias DEBUG_\w+FLAGS LDFLAGS_LD`), // conda's compilers
}

// location matches the variables that say where toolchains and caches are. They take precedence over
// ofHost, and are sent unless they point outside the project. So PYTHONPATH=src is sent.
var location = names(
	`PYTHONPATH (DY)?LD_LIBRARY_PATH PKG_CONFIG_PATH VIRTUAL_ENV GO(ROOT.*|PATH|BIN|ENV|TMPDIR|TOOLDIR) CARGO_TARGET_DIR`,
	`(JAVA|JDK|JRE|M2|MAVEN|GRADLE(_USER)?|ANT|SCALA|KOTLIN|ANDROID\w*|DOTNET|GEM|COMPOSER|NODE|PNPM|VOLTA|DENO|CARGO|RUSTUP)_(HOME\w*|ROOT|PATH|DIR)`,
	`(CUDA|ROCM|HIP|HF|TORCH|TRITON|KERAS|POETRY|PIPX|PIXI|CONAN|VCPKG|STACK|GHCUP)_(HOME|ROOT|PATH)`,
	`Python\d?_ROOT_DIR (BUN|DENO)_INSTALL (UV|PIPX)_\w+_DIR npm_config_(prefix|userconfig|globalconfig) MPLCONFIGDIR TORCH_EXTENSIONS_DIR`,
	`.*CACHE(_?DIR|_PATH|_HOME|_FOLDER)?`,
)

// valueOfLibrary matches values that a Python library has set for its own installation.
var valueOfLibrary = text.MustCompile(`^module://|[/\\](site|dist)-packages\b`)

// debuggerOptions matches what VS Code adds to NODE_OPTIONS, to attach its debugger.
var debuggerOptions = text.MustCompile(`\s*(--require ("[^"]*js-debug[^"]*"|\S*js-debug\S*)|--inspect-publish-uid=\w+)`)

// withoutPartsOfHost removes this host's part from a value that also has a part of the user's.
func (s *Shell) withoutPartsOfHost(name, value string) string {
	if name == "NODE_OPTIONS" {
		return debuggerOptions.ReplaceAllString(value, "")
	}

	if location.MatchString(name) && !strings.Contains(value, "://") {
		if inside := slices.DeleteFunc(filepath.SplitList(value), s.isOutsideProject); strings.Join(inside, "") != "" {
			return strings.Join(inside, string(filepath.ListSeparator))
		}
	}
	return value
}

// describesHost reports whether a variable has a meaning only on this host.
func (s *Shell) describesHost(name string) bool {
	for marker, leftBehind := range ofEnclosing {
		if _, isEnclosed := s.env[marker]; isEnclosed && leftBehind.MatchString(name) {
			return true
		}
	}

	value := s.env[name]
	switch {
	case changesResults.MatchString(name):
		return false
	case location.MatchString(name) && !strings.Contains(value, "://"):
		return slices.ContainsFunc(filepath.SplitList(value), s.isOutsideProject)
	}
	return ofHost.MatchString(name) || valueOfLibrary.MatchString(value)
}

func (s *Shell) isOutsideProject(path string) bool {
	return filepath.IsAbs(path) && !s.isInProject(path) || strings.HasPrefix(path, "~")
}
