"""A package of a venv. Each format imports its own library."""
import sys

path = sys.argv[1]
if path.endswith(".xml"):
    from xml.etree import ElementTree

    total = sum(int(item.attrib["count"]) for item in ElementTree.parse(path).getroot())
else:
    import sqlite3

    (total,) = sqlite3.connect(path).execute("select sum(count) from stock").fetchone()

print(sys.prefix, total)
