"""What calls print reaches the caller while they run."""

from .support import Case

# The call ends when the file "go" exists.
TALK = """
            import io
            def talk(go):
                print("a line\\nand dots...", end="")
                while not os.path.exists(go): time.sleep(0.01)

            def start():
                pool = scagent.Executor(local=True)
                return pool.submit(talk, os.path.abspath("go"))

            def await_text(text):
                while text not in sys.stdout.getvalue(): time.sleep(0.01)
"""


class Prints(Case):
    def test_file_gets_unfinished_line_when_the_call_ends(self) -> None:
        self.check(TALK + """
            sys.stdout = io.StringIO()
            call = start()
            await_text("a line\\n")
            time.sleep(0.5)
            early = sys.stdout.getvalue()

            os.mkdir("go")
            call.result()
            assert early == "a line\\n"
            assert sys.stdout.getvalue() == "a line\\nand dots..."
        """)

    def test_terminal_gets_unfinished_line_early(self) -> None:
        self.check(TALK + """
            screen, terminal = os.openpty()
            sys.stdout = open(terminal, "w")
            start()

            shown = b""
            while not shown.endswith(b"dots..."): shown += os.read(screen, 99)
            os.mkdir("go")
        """)

    def test_notebook_gets_unfinished_line_early(self) -> None:
        self.check(TALK + """
            class OutStream(io.StringIO): __module__ = "ipykernel.iostream"
            sys.stdout = OutStream()
            start()

            await_text("dots...")
            os.mkdir("go")
        """)

    def test_slow_and_long_rows_stay_whole(self) -> None:
        self.check("""
            import io, tempfile
            def row(name, text, meeting):
                print(text, end=",", file=getattr(sys, name))
                tempfile.mkdtemp(dir=meeting)
                while len(os.listdir(meeting)) < 2: time.sleep(0.01)
                time.sleep(0.5)
                print("end", file=getattr(sys, name))

            pool = scagent.Executor(2, local=True)
            texts = ["a", "b" * 200_000]
            for name in "stdout", "stderr":
                file = io.StringIO()
                setattr(sys, name, file)
                meeting = tempfile.mkdtemp()
                list(pool.map(row, [name] * 2, texts, [meeting] * 2))

                rows = sorted(file.getvalue().splitlines())
                assert rows == [text + ",end" for text in texts]
        """)

    def test_half_row_of_failed_attempt_is_dropped(self) -> None:
        self.check("""
            def row():
                print("input", end=",")
                time.sleep(0.5)
                assert os.environ["SCAGENT_ATTEMPT"] == "2"
                print("result")
            scagent.Executor(local=True, retry=1).submit(row).result()
        """, "input,result\n")
