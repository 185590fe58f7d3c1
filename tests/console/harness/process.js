// Child processes and temporary directories that do not outlive this process. The kernel kills the
// children even if this process is killed.

import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { PermanentError, waitFor } from "./wait.js";

const children = new Set();
const directories = new Set();

process.on("exit", () => {
  for (const child of children) child.kill("SIGKILL");
  for (const directory of directories) removeDirectory(directory);
});
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
  process.on(signal, () => process.exit(128 + os.constants.signals[signal]));
}

export function makeDirectory() {
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "kvorum-console-"));
  directories.add(directory);
  return directory;
}

export function removeDirectory(directory) {
  fs.rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  directories.delete(directory);
}

// The user's own settings must not reach the programs under test.
function cleanEnvironment() {
  const isSetting = (name) => /^(ETCD|ETCDCTL|KVORUMCTL)_|^(https?|all)_proxy$/i.test(name);
  return Object.fromEntries(Object.entries(process.env).filter(([name]) => !isSetting(name)));
}

export class Process {
  #child;
  #exited;
  #logFile;

  // Starts `program` and appends its standard output and error to `logFile`.
  constructor(program, args, logFile) {
    const log = fs.openSync(logFile, "a");
    this.#logFile = logFile;
    this.#child = spawn("setpriv", ["--pdeathsig", "KILL", program, ...args], {
      env: cleanEnvironment(),
      stdio: ["ignore", log, log],
    });
    fs.closeSync(log);
    this.#child.unref();
    children.add(this.#child);
    this.#exited = new Promise((resolve) => this.#child.once("exit", resolve));
    this.#child.once("exit", () => children.delete(this.#child));
  }

  get pid() {
    return this.#child.pid;
  }

  get running() {
    return children.has(this.#child);
  }

  get output() {
    return fs.readFileSync(this.#logFile, "utf8");
  }

  // Like waitFor, but fails at once if the process exits. An error includes the end of the output.
  async waitFor(what, condition) {
    try {
      return await waitFor(what, () => {
        if (!this.running) throw new PermanentError(`the process exited before ${what}`);
        return condition();
      });
    } catch (error) {
      throw new Error(`${error.message}; its output ends with:\n${this.output.slice(-3000)}`, {
        // eslint-disable-next-line preserve-caught-error -- The message already includes `error`.
        cause: error.cause,
      });
    }
  }

  signal(name) {
    this.#child.kill(name);
  }

  // Sends the signal and returns the exit code, or null if the signal ended the process.
  kill(signal = "SIGKILL") {
    this.#child.ref();
    this.signal(signal);
    return this.#exited;
  }
}
