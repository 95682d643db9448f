import sys

import numpy

path = sys.argv[1]
if path.endswith(".npz"):
    table = numpy.load(path)["table"]
else:
    table = numpy.loadtxt(path, delimiter=",", skiprows=1)

print(numpy.__version__, numpy.linalg.svd(table, compute_uv=False))
numpy.save(path + ".npy", numpy.fft.rfft(table[:, 1]))
