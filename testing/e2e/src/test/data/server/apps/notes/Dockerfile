FROM rows:1
RUN echo built >/version
