// The default setup, which installs the packages of the calling program on the workers.
'use strict';

const fs = require('node:fs');
const path = require('node:path');

const LOCK_FILES = ['npm-shrinkwrap.json', 'package-lock.json'];
const OWN_PACKAGES = /^scagent(-(linux|darwin|freebsd|win32)-\w+)?$/;

/** Returns the nearest directory with a package.json above the main script, or else above the current directory. */
function findProject() {
  const script = process.argv[1] ?? '';
  const isOwnScript = path.isAbsolute(script) && !script.split(path.sep).includes('node_modules');

  for (let dir = isOwnScript ? script : process.cwd(); ; dir = path.dirname(dir)) {
    if (fs.existsSync(path.join(dir, 'package.json'))) return dir;
    if (dir === path.dirname(dir)) return undefined;
  }
}

/** @param {Record<string, string>} dependencies */
function withoutScagent(dependencies = {}) {
  return Object.fromEntries(Object.entries(dependencies).filter(([name]) => !OWN_PACKAGES.test(name)));
}

/**
 * Lists the dependencies that are files or directories of the project.
 * @param {Record<string, string>} dependencies
 */
function localPackages(dependencies) {
  const local = Object.entries(dependencies).filter(([, version]) => version.startsWith('file:'));

  return local.map(([name, version]) => {
    const file = path.posix.normalize(version.slice('file:'.length));
    if (path.isAbsolute(file) || file.startsWith('..')) {
      throw new TypeError(`Can't upload the dependency "${name}", because ${file} is outside the project. Move it inside, or pass the "setup" option.`);
    }
    return file;
  });
}

/**
 * Returns the setup's shell command and input files. There is no command if the project has no dependencies.
 * @param {import('./cleanup').Cleanup} cleanup
 * @returns {{line?: string, inputs: string[]}}
 */
function projectSetup(cleanup) {
  const dir = findProject();
  if (!dir) return { inputs: [] };

  // Drop the scripts, which need files that aren't uploaded, and scagent itself, which workers already have.
  const manifest = JSON.parse(fs.readFileSync(path.join(dir, 'package.json'), 'utf8'));
  delete manifest.scripts;
  delete manifest.devDependencies;
  manifest.dependencies = withoutScagent(manifest.dependencies);
  manifest.optionalDependencies = withoutScagent(manifest.optionalDependencies);
  const inputs = [`${cleanup.write(JSON.stringify(manifest))}:package.json`];

  const dependencies = { ...manifest.dependencies, ...manifest.optionalDependencies };
  if (Object.keys(dependencies).length === 0) return { inputs };

  const locks = LOCK_FILES.filter((name) => fs.existsSync(path.join(dir, name)));
  for (const name of [...locks, ...localPackages(dependencies)]) {
    inputs.push(`${path.join(dir, name)}:${name}`);
  }
  return { line: `npm ${locks.length > 0 ? 'ci' : 'install'} --no-audit --no-fund --no-update-notifier`, inputs };
}

exports.projectSetup = projectSetup;
