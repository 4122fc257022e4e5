package io.skep.engine.runtime;

import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The version that an OCI runtime or init binary reports.
 *
 * @param name as reported, regardless of the file name; empty if unknown
 * @param version empty if unknown
 * @param commit empty if unknown
 */
public record RuntimeVersion(String name, String version, String commit) {
    private static final Logger LOG = LoggerFactory.getLogger(RuntimeVersion.class);
    private static final int TIMEOUT_SECONDS = 5;
    private static final int ANSWER_BYTES_MAX = 4096;
    private static final Pattern NAME = Pattern.compile("^(\\S+) version");
    private static final Pattern VERSION = Pattern.compile("version:? (\\S+)");
    private static final Pattern COMMIT = Pattern.compile("(?:commit: |- git\\.)(\\S+)");

    /** Asks the program. */
    public static RuntimeVersion of(String program) throws InterruptedException {
        try {
            Process process = new ProcessBuilder(SearchPath.find(program).orElse(program), "--version")
                    .redirectErrorStream(true)
                    .start();
            process.getOutputStream().close();
            String answer = new String(process.getInputStream().readNBytes(ANSWER_BYTES_MAX), StandardCharsets.UTF_8);
            if (!process.waitFor(TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
                process.destroyForcibly();
            }
            return parse(answer);
        } catch (IOException e) {
            LOG.debug("failed to get the version of {}: {}", program, e.getMessage());
            return new RuntimeVersion("", "", "");
        }
    }

    static RuntimeVersion parse(String answer) {
        return new RuntimeVersion(first(NAME, answer), first(VERSION, answer), first(COMMIT, answer));
    }

    private static String first(Pattern pattern, String text) {
        Matcher matcher = pattern.matcher(text);
        return matcher.find() ? matcher.group(1) : "";
    }
}
