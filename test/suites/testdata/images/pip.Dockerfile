FROM localhost/python
COPY wheels /wheels
RUN python3 -m pip install --user --no-compile --no-index --find-links /wheels setuptools
ENV PATH=/root/.local/bin:$PATH
WORKDIR /app
RUN echo 'import importlib.util, os, sys; print(importlib.util.find_spec("setuptools").origin, os.getcwd(), sys.argv)' >main.py
ENTRYPOINT ["python3", "main.py"]
