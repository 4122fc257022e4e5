FROM rows:1
ENV ROLE=worker
