package io.skep.api;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Client requests whose responses could easily differ from dockerd's. They are sent to both Skep and Docker Engine,
 * each of which has a busybox image named bb.
 */
public final class ClientRequests {
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static final Pattern ID = Pattern.compile("\"Id\":\"([0-9a-f]{64})\"");

    /**
     * Each line has a method, path and body, then the expected status and part of the response. $id is the last
     * returned ID.
     */
    private static final String REQUESTS = """
            # Fields that nobody knows are passed over: many clients send their own words beside those of the API.
            POST /containers/create?name=rq1 {"Image":"bb","name":"rq1","Runtime":"nonsense","Cmd":["sleep","100000"],"HostConfig":{"NetworkMode":"none","New":[1]}} -> 201 "Id"
            POST /containers/rq1/start -> 204
            POST /containers/rq1/update {"containerId":"rq1"} -> 200 "Warnings"
            POST /volumes/create {"Name":"rq_1","containerConfig":{"a":1}} -> 201 "rq_1"
            POST /volumes/create {"Name":"rq_2x"} -> 201 "rq_2x"
            POST /networks/create {"Name":"rq_1","containerConfig":null,"a":{"b":1}} -> 201 "Id"
            POST /networks/create {"Name":"rq_2x"} -> 201 "Id"

            # A process has the terminal that it was made with, whatever its start says.
            POST /containers/rq1/exec {"Container":"rq1","id":"x","Cmd":["stty"],"AttachStdout":true,"Tty":true} -> 201 "Id"
            POST /exec/$id/start {"hijack":true} -> 200 speed
            POST /containers/rq1/exec {"Cmd":["sh","-c","echo out; echo err >&2"],"AttachStdout":true,"AttachStderr":true} -> 201 "Id"
            POST /exec/$id/start {"Tty":true} -> 200 =out

            POST /containers/rq1/exec {"Cmd":["/bin/busybox","env"],"AttachStdout":true,"Env":["HOSTNAME","A=b"]} -> 201 "Id"
            POST /exec/$id/start {} -> 200 !HOSTNAME

            # A file's name is bytes; JSON shows those that are no UTF-8 as Go does.
            POST /containers/rq1/exec {"Cmd":["sh","-c","touch $(printf '/gr\\\\374n')"],"AttachStdout":true} -> 201 "Id"
            POST /exec/$id/start {} -> 200
            GET /containers/rq1/changes -> 200 "/gr�n"

            # Absent, null, an empty list and an empty text are not the same.
            POST /commit?container=rq1&repo=rqe&changes=ENTRYPOINT%20%5B%22echo%22%5D -> 201 "Id"
            POST /containers/create?name=rq3 {"Image":"rqe","Entrypoint":[],"Cmd":["true"]} -> 201 "Id"
            GET /containers/rq3/json -> 200 "Path":"true"
            GET /containers/rq3/json -> 200 "Entrypoint":[]
            POST /containers/create?name=rq4 {"Image":"rqe","Entrypoint":null,"Cmd":["true"]} -> 201 "Id"
            GET /containers/rq4/json -> 200 "Path":"echo"
            POST /containers/create?name=rq5 {"Image":"bb","Entrypoint":""} -> 400 command specified
            POST /containers/create?name=rq5 {"Image":"bb","Env":["=x"]} -> 400 invalid environment variable: =x
            POST /containers/create?name=rq5 {"Image":"bb","Env":["Foo","PATH"]} -> 201 "Id"
            GET /containers/rq5/json -> 200 "Env":["Foo","PATH"]

            # The body of a commit changes the image's configuration; the rest is the container's.
            POST /commit?container=rq1&repo=rqc {"Labels":{"shelf":"top"},"WorkingDir":"/www"} -> 201 "Id"
            GET /images/rqc/json -> 200 "shelf":"top"
            GET /images/rqc/json -> 200 "WorkingDir":"/www"
            GET /images/rqc/json -> 200 "Cmd":["sleep","100000"]
            DELETE /images/rqc -> 200 "Deleted"

            # Clients tell these apart by their status.
            GET /images/get -> 200 manifest.json
            POST /containers/rq1/unpause -> 500 is not paused

            # An image is the ancestor of those that are made of it.
            GET /containers/json?all=1&filters={"ancestor":["bb"]} -> 200 "/rq3"
            GET /containers/json?all=1&filters={"ancestor":["rqe"]} -> 200 !/rq5
            GET /containers/json?all=1&filters={"ancestor":["nobody"]} -> 200 =[]

            # What is shown of an engine and its containers.
            GET /info -> 200 !"NFd":0
            GET /info -> 200 !"NGoroutines":0
            GET /version -> 200 !"GoVersion":""
            GET /version -> 200 "docker-init"
            GET /containers/rq1/json -> 200 "UpperDir":"/

            # A limit that kernels have no more keeps no container from being made.
            POST /containers/create?name=rq6 {"Image":"bb","HostConfig":{"KernelMemory":16777216}} -> 201 "Id"
            DELETE /containers/rq6 -> 204

            # A string may be long.
            POST /containers/create?name=rq2 {"Image":"bb","Env":["A=$long"]} -> 201 "Id"
            GET /containers/rq2/json -> 200 "A=$long"

            # Names are filtered by regular expressions, and what is none finds nothing.
            GET /volumes?filters={"name":["^rq_[0-9]+$"]} -> 200 "rq_1"
            GET /volumes?filters={"name":["^rq_[0-9]+$"]} -> 200 !rq_2x
            GET /volumes?filters={"name":["rq_[0-9"]} -> 200 !rq_
            GET /networks?filters={"name":["^rq_[0-9]+$"]} -> 200 "rq_1"
            GET /networks?filters={"name":["^rq_[0-9]+$"]} -> 200 !rq_2x
            GET /containers/json?all=1&filters={"name":["^/rq[2-9]$"]} -> 200 !rq1
            GET /networks/rq_1?scope=local -> 200 "rq_1"
            GET /networks/rq_1?scope=swarm -> 404 not found

            # Plugins are looked for last by "docker inspect".
            GET /plugins -> 200 =[]
            GET /plugins/gone/json -> 404 not found
            DELETE /plugins/gone -> 404 not found
            POST /plugins/gone/enable?timeout=0 -> 404 not found

            # Events: the past is told when a time is given, names count for objects of any type, and unknown keys for none.
            GET /events?until=0&filters={"service":["rq"],"event":["create"]} -> 200 "name":"rq2"
            GET /events?until=0&filters={"service":["rq1"]} -> 200 !rq2
            GET /events?until=0&filters={"event":["exec_create"]} -> 200 "exec_create: stty
            GET /events?until=0&filters={"nobody":["knows"],"volume":["rq_1"]} -> 200 "rq_1"

            # Clients look for what is wrong with an archive in the stream.
            POST /images/load nonsense -> 200 "errorDetail":{"message":"

            DELETE /containers/rq1?force=1 -> 204
            DELETE /containers/rq2 -> 204
            DELETE /containers/rq3 -> 204
            DELETE /containers/rq4 -> 204
            DELETE /containers/rq5 -> 204
            DELETE /images/rqe -> 200 "Deleted"
            DELETE /volumes/rq_1 -> 204
            DELETE /volumes/rq_2x -> 204
            DELETE /networks/rq_1 -> 204
            DELETE /networks/rq_2x -> 204
            """;

    private ClientRequests() {}

    /** Sends all requests to an engine in order, and checks the responses. */
    public static void check(SocketApi api) throws IOException {
        String id = "";
        for (String line : REQUESTS.lines().toList()) {
            if (line.isEmpty() || line.startsWith("#")) {
                continue;
            }
            String[] sides =
                    line.replace("$id", id).replace("$long", "a".repeat(40_000)).split(" -> ", 2);
            String[] request = sides[0].split(" ", 3);
            String[] answer = sides[1].split(" ", 2);
            SocketApi.Response given =
                    api.send(request[0], escaped(request[1]), request.length < 3 ? "" : request[2], PATIENCE);
            assertThat(given.status()).as("%s: %s", line, given.body()).isEqualTo(Integer.parseInt(answer[0]));
            if (answer.length > 1) {
                // Docker writes U+FFFD as an equivalent JSON escape.
                compare(line, given.body().replace("\\ufffd", "\ufffd"), answer[1]);
            }
            Matcher made = ID.matcher(given.body());
            id = made.find() ? made.group(1) : id;
        }
    }

    private static void compare(String line, String body, String wanted) {
        switch (wanted.charAt(0)) {
            case '=' -> assertThat(body.strip()).as(line).isEqualTo(wanted.substring(1));
            case '!' -> assertThat(body).as(line).doesNotContain(wanted.substring(1));
            default -> assertThat(body).as(line).contains(wanted);
        }
    }

    /** URL-encodes the filters of a path. */
    private static String escaped(String path) {
        int filters = path.indexOf('{');
        return filters < 0
                ? path
                : path.substring(0, filters) + URLEncoder.encode(path.substring(filters), StandardCharsets.UTF_8);
    }
}
