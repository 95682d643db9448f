import sys

from PIL import Image

with Image.open(sys.argv[1]) as image:
    print(sys.prefix, image.format)
    image.thumbnail((32, 32))
    image.save(sys.argv[1] + ".png")
