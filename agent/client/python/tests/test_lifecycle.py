"""Options, and the ways in which an executor ends."""

import os
import shutil
import signal
import time
from concurrent.futures.process import BrokenProcessPool
from pathlib import Path
from unittest import mock

import scagent

from .support import Case, until

BUSY_CALLER = """
import concurrent.futures, pathlib, signal
signal.signal(signal.SIGINT, signal.default_int_handler)

def hang(directory):
    (directory / f"{os.getpid()}.pid").touch()
    time.sleep(3600)

pool = scagent.Executor(local=True, max_workers=1)
futures = [pool.submit(hang, pathlib.Path.cwd()) for _ in range(5)]
"""


def has_ended(pid: int) -> bool:
    try:
        os.kill(pid, 0)
    except ProcessLookupError:
        return True
    return False


def fail_before(attempt: int) -> str:
    if int(os.environ["SCAGENT_ATTEMPT"]) < attempt:
        raise KeyError(attempt)
    return "done"


class OptionsTest(Case):
    def test_inputs_setup_and_env_reach_the_call(self) -> None:
        def read() -> str:
            return Path("copy").read_text() + os.environ["END"]

        with scagent.Executor(
            local=True,
            inputs=[f"{self.write('a', 'text')}:a"],
            setup="cp a copy",
            env={"END": "{}"},
        ) as pool:
            self.assertEqual(pool.submit(read).result(), "text{}")

    def test_timeout_stops_a_call(self) -> None:
        with scagent.Executor(local=True, timeout=0.2) as pool:
            error = pool.submit(time.sleep, 3600).exception()
        assert isinstance(error, scagent.TaskError), error
        self.assertEqual(error.reason, "timeout")

    def test_retry_repeats_a_call_that_raises(self) -> None:
        with scagent.Executor(local=True, retry=1) as pool:
            self.assertEqual(pool.submit(fail_before, 2).result(), "done")
            self.assertRaises(KeyError, pool.submit(fail_before, 3).result)

    def test_bad_options_are_rejected(self) -> None:
        for name in ("max_workers", "timeout", "retry"):
            self.assertRaisesRegex(
                ValueError, name, scagent.Executor, **{name: -1}
            )
        with self.assertRaisesRegex(scagent.BrokenPool, "absent"):
            scagent.Executor(local=True, inputs=self.dir / "absent")

    def test_unusable_program_is_named(self) -> None:
        for program in (str(self.dir / "absent"), str(shutil.which("echo"))):
            with mock.patch.dict(os.environ, SCAGENT_PROGRAM=program):
                with self.assertRaisesRegex(scagent.BrokenPool, program):
                    scagent.Executor(local=True)


class EndTest(Case):
    def test_shutdown_cancels_pending_calls_and_rejects_new_ones(self) -> None:
        gate = self.dir / "gate"
        with scagent.Executor(local=True, max_workers=1) as pool:
            futures = [pool.submit(until, gate.exists) for _ in range(5)]
            pool.shutdown(wait=False, cancel_futures=True)
            gate.touch()

        self.assertIsNone(futures[0].exception(0))
        self.assertTrue(futures[-1].cancelled())
        self.assertRaisesRegex(RuntimeError, "shutdown", pool.submit, int)

    def test_failed_initializer_breaks_the_executor(self) -> None:
        with scagent.Executor(local=True, initializer=lambda: 1 / 0) as pool:
            with self.assertRaisesRegex(BrokenProcessPool, "ZeroDivision"):
                list(pool.map(str, range(20)))
            self.assertRaises(BrokenProcessPool, pool.submit, int)

    def test_death_of_the_agent_fails_all_futures(self) -> None:
        self.check("""
            pool = scagent.Executor(local=True)
            futures = [pool.submit(time.sleep, 60) for _ in range(500)]
            pool._dispatcher._bridge._process.kill()
            pool.shutdown()
            errors = {type(future.exception(0)) for future in futures}
            assert errors == {scagent.BrokenPool}, errors
        """, losses=1)

    def test_fatal_answer_breaks_the_executor_and_names_options(self) -> None:
        program = self.write("program", """\
            #!/bin/sh
            echo '{"ready": {"protocol": 1, "release": 13}}'
            read modules
            printf '{"id": 1, "error": {"reason": "no_match", '
            echo '"message": "n4 has only a worker token"}}'
            cat >/dev/null
        """)
        program.chmod(0o755)

        with mock.patch.dict(os.environ, SCAGENT_PROGRAM=str(program)):
            with self.assertRaisesRegex(scagent.BrokenPool, "allow_token"):
                scagent.Executor().submit(int).result()

    def test_binary_of_release_12_is_refused(self) -> None:
        program = self.write("program", """\
            #!/bin/sh
            echo '{"ready": {"protocol": 1}}'
            cat >/dev/null
        """)
        program.chmod(0o755)

        with mock.patch.dict(os.environ, SCAGENT_PROGRAM=str(program)):
            with self.assertRaisesRegex(scagent.BrokenPool, "same .* release"):
                scagent.Executor().shutdown()

    def test_exit_waits_for_open_calls(self) -> None:
        script = """
            scagent.Executor(local=True).map(print, "x" * 20)
        """
        self.check(script, "x\n" * 20)
        self.assertEqual(os.listdir(self.dir), ["main.py"])

    def test_interrupt_stops_the_calls(self) -> None:
        self.stop_caller("concurrent.futures.wait(futures)", signal.SIGINT)

    def test_interrupt_leaves_a_with_block(self) -> None:
        self.stop_caller("with pool: time.sleep(3600)", signal.SIGINT)

    def test_executor_is_usable_after_an_interrupt(self) -> None:
        ending = "try: futures[0].result()\n"
        ending += "except KeyboardInterrupt: pool.submit(print, 'again')"
        self.assertEqual(self.stop_caller(ending, signal.SIGINT), "again\n")

    def test_death_of_the_caller_stops_the_calls(self) -> None:
        self.stop_caller("time.sleep(3600)", signal.SIGKILL)

    def stop_caller(self, ending: str, number: int) -> str:
        caller = self.start(BUSY_CALLER + ending)
        until(lambda: any(self.dir.glob("*.pid")) or caller.poll())
        caller.send_signal(number)
        output, _ = caller.communicate()

        pids = [int(file.stem) for file in self.dir.glob("*.pid")]
        self.assertTrue(pids, output)
        until(lambda: all(map(has_ended, pids)))
        return output


class PromptTest(Case):
    def test_interrupt_spares_other_calls_except_in_map(self) -> None:
        self.check("""
            import concurrent.futures, contextlib
            from unittest import mock
            sys.ps1 = ">>> "

            def interrupted(wait):
                with mock.patch.object(
                    concurrent.futures.Future,
                    "result",
                    side_effect=KeyboardInterrupt,
                ), contextlib.suppress(KeyboardInterrupt):
                    wait()

            def await_file(path):
                while not os.path.exists(path):
                    time.sleep(0.01)

            with scagent.Executor(2, local=True) as pool:
                other = pool.submit(await_file, os.path.abspath("go"))
                interrupted(pool.submit(time.sleep, 9999).result)
                os.mkdir("go")
                other.result()

                pool.submit(time.sleep, 9999)
                results = pool.map(time.sleep, [9999], chunksize=2)
                interrupted(results.__next__)
        """)
