package io.skep.e2e.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.function.Consumer;

/** Runs {@code skep cluster} on the laptop of a {@link DebianLab}, for the cluster {@code home}. */
public record ProvisionedLab(DebianLab lab) {
    /** Returns the output of a command, with its standard error, and requires its exit code. */
    public String run(int status, String lines) {
        Shell.Result result = lab.follow(lines, _ -> false);
        assertThat(result.status()).as(result.out()).isEqualTo(status);
        return result.out().strip();
    }

    public String apply(int status, String options) {
        return run(status, "skep cluster apply " + options);
    }

    /** Unpacks one of {@link DebianLab#packages}, whose {@code skep} then replaces that of the checkout. */
    public void installSkep(String archive) {
        lab.shell("mkdir installed; tar -C installed --strip-components=1 -xf " + DebianLab.packages() + "/" + archive
                        + "; ln -s ../installed/bin/skep bin/")
                .expect();
    }

    public String docker(String arguments) {
        return run(0, lab.network().cli() + " --context home " + arguments);
    }

    /** Returns each node as {@code HOSTNAME STATUS [manager]}. */
    public List<String> nodes() {
        return docker("node ls --format '{{.Hostname}} {{.Status}}{{if .ManagerStatus}} manager{{end}}'")
                .lines()
                .toList();
    }

    /** Writes the cluster file. Each host is the inside of a YAML flow mapping. */
    public void write(String settings, String... hosts) throws IOException {
        StringBuilder text = new StringBuilder("name: home\n" + settings + "\nhosts:\n");
        for (String host : hosts) {
            text.append("  - {").append(host).append("}\n");
        }
        Files.writeString(lab.laptop().resolve("cluster.yaml"), text);
    }

    /** Starts an apply, and kills it with its ssh processes once a progress line has the text. */
    public void killApplyAt(String text, String options) {
        killApply(text, options, _ -> {});
    }

    /** Kills an apply once the host whose progress line has the text is in the middle of its installation. */
    public void killApplyInInstallation(String text, String options) {
        killApply(
                text,
                options,
                line -> lab.shell("timeout 120 ssh " + line.substring(0, line.indexOf(':'))
                                + " 'until [ -e /var/lib/skep-cluster/installing ]; do sleep 0.1; done'")
                        .expect());
    }

    private void killApply(String text, String options, Consumer<String> beforeKill) {
        Shell.Result result = lab.follow("exec skep cluster apply " + options, line -> {
            if (line.contains(text)) {
                beforeKill.accept(line);
            }
            return line.contains(text);
        });
        assertThat(result.out()).contains(text);
    }
}
