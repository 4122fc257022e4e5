package io.skep.compose.commit;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.skep.backup.file.age.AgePrivateKey;
import io.skep.common.json.JsonView;
import io.skep.compose.deploy.StackDeployer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The daemon's request to {@link CommitDeployer}.
 *
 * @param id the same when a new leader repeats the deployment
 * @param checkout a directory with the commit's files
 * @param baselineDigests those of the commit before, unless this one is deployed in any case
 * @param baselineCheckout the files of that commit, if its digests are unknown
 * @param retryCause why the last attempt ended before the new version ran; empty for the first
 * @param path the project's directory or Compose file in it
 * @param accepted whether the owner has accepted that paths lose their data, or that access widens
 * @param timeout for the tasks to come up
 * @param envFile in Base64
 * @param logins the header {@code X-Registry-Auth} by registry host
 */
record CommitRequest(
        String id,
        Path socket,
        String stack,
        String commit,
        Path checkout,
        List<String> baselineDigests,
        @Nullable Path baselineCheckout,
        String retryCause,
        String path,
        List<String> composeFiles,
        boolean safe,
        boolean accepted,

        Duration timeout,
        String envFile,
        Map<String, String> logins,
        List<AgePrivateKey> ageKeys) {
    static CommitRequest parse(String line) throws IOException {
        JsonView json = JsonView.read(line.getBytes(UTF_8));
        long seconds = json.number("TimeoutSeconds");
        return new CommitRequest(
                json.text("ID"),
                Path.of(json.text("Socket")),
                json.text("Stack"),
                json.text("Commit"),
                checkout(json.text("Checkout")),
                json.at("Baseline").strings("Digests"),
                json.has("Baseline", "Checkout") ? checkout(json.text("Baseline", "Checkout")) : null,
                json.text("RetryCause"),
                json.text("Path"),
                json.strings("ComposeFiles"),
                json.flag("Safe"),
                json.flag("Accepted"),
                seconds == 0 ? StackDeployer.TIMEOUT_DEFAULT : Duration.ofSeconds(seconds),
                json.text("EnvFile"),
                json.texts("Logins"),
                json.text("AgeKey").isEmpty() ? List.of() : AgePrivateKey.parseFile(json.text("AgeKey")));
    }

    /** An empty path would mean the daemon's working directory. */
    private static Path checkout(String path) throws IOException {
        if (!path.startsWith("/")) {
            throw new IOException("invalid checkout \"" + path + "\": expected an absolute path");
        }
        return Path.of(path).toRealPath();
    }

    /** Names the commit, and omits the credentials. */
    @Override
    public String toString() {
        return "commit " + commit.substring(0, Math.min(commit.length(), 7));
    }
}
