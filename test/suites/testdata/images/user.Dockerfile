FROM localhost/base
RUN groupadd staff && useradd --create-home --uid 1000 --gid staff app
USER app
WORKDIR /home/app/service
RUN echo 'colour = blue' >~/.settings && chmod 600 ~/.settings
CMD id -un; id -gn; pwd; echo ~ ~app; cat ~/.settings; touch ~/state && chown app:staff ~/state && ls ~
