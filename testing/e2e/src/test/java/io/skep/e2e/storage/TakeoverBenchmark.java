package io.skep.e2e.storage;

import io.skep.e2e.lab.LabHost;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Times a takeover with a repository, from the command until all projects answer. {@code bin/measure takeover} runs it.
 */
final class TakeoverBenchmark {
    private static final String APP = """
            services:
              web:
                image: bb:1
                stop_signal: SIGKILL
                restart: unless-stopped
                command: httpd -f -h /files
                ports: ["PORT:80"]
                volumes: ["./files:/files", "data:/data"]
            volumes: {data: {}}
            """;

    private static final int FIRST_PORT = 8100;

    private TakeoverBenchmark() {}

    /** Usage: {@code TakeoverBenchmark PROJECTS}. */
    public static void main(String[] arguments) throws IOException {
        int projects = Integer.parseInt(arguments[0]);
        try (ProjectMachines machines = new ProjectMachines("tbench")) {
            List<LabHost> hosts = machines.start(2);
            LabHost home = hosts.getFirst();
            LabHost standby = hosts.getLast();
            machines.swarm.init(home);
            machines.swarm.join(standby, "worker");
            home.load(machines.lab.image());
            Files.writeString(machines.lab.state().resolve("app.yaml"), APP);
            String ports = "$(seq %d %d)".formatted(FIRST_PORT, FIRST_PORT + projects - 1);
            machines.sh(home, "for port in " + ports + """
                    ; do
                      mkdir -p app$port/files; printf up >app$port/files/index.html
                      sed s/PORT/$port/ ../app.yaml >app$port/compose.yaml
                      compose --project-directory app$port up -d
                    done
                    skep backup configure --repository $PWD/../repository --password-file ../password; skep backup run
                    skep app protect --all -y --password-file ../password""");
            machines.powerOff(home);

            long start = System.nanoTime();
            System.out.println(
                    machines.sh(
                            standby,
                            "skep recover --yes --node-is-off --password-file ../password | while read -r line; do echo $SECONDS s: $line; done"));
            IntStream.range(0, projects)
                    .forEach(index -> standby.awaitPage(Integer.toString(FIRST_PORT + index), "up"));
            System.out.printf("%d projects answer after %.1f s%n", projects, (System.nanoTime() - start) / 1e9);
        }
    }
}
