package io.skep.provision.ssh;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Runs PowerShell scripts on a Windows host, whether its ssh server starts {@code cmd.exe} or PowerShell. The command
 * line is constant. Scripts, variables and results travel in Base64, so the host's code page does not matter, and
 * variables are never part of a script, which Windows may write to its event log.
 */
public final class PowerShell {
    /** Errors are caught, because PowerShell would print them as XML. */
    private static final String BOOTSTRAP = """
            $lines = @($input | Where-Object { $_ })
            $ErrorActionPreference = 'Stop'
            $ProgressPreference = 'SilentlyContinue'
            function Decode($text) { [Text.Encoding]::UTF8.GetString([Convert]::FromBase64String($text)) }
            try {
              $lines | Select-Object -Skip 1 | ForEach-Object {
                $pair = $_.Split(':')
                Set-Variable -Scope Global -Name $pair[0] -Value (Decode $pair[1])
              }
              $text = @(& ([ScriptBlock]::Create((Decode $lines[0])))) -join "`n"
              $outcome = 'ok'
            } catch {
              $text = $_.Exception.Message
              $outcome = 'error'
            }
            [Console]::Out.WriteLine("@skep-$outcome " + [Convert]::ToBase64String([Text.Encoding]::UTF8.GetBytes($text)) + '.')
            """;

    private static final String COMMAND = "powershell -NoProfile -NonInteractive -EncodedCommand "
            + Base64.getEncoder().encodeToString(BOOTSTRAP.getBytes(StandardCharsets.UTF_16LE));
    private static final Pattern RESULT = Pattern.compile("@skep-(ok|error) ([A-Za-z0-9+/]*+={0,2})\\.");

    private final SshClient ssh;
    private final SshTarget target;
    private final Consumer<String> notices;

    public PowerShell(SshClient ssh, SshTarget target, Consumer<String> notices) {
        this.ssh = ssh;
        this.target = target;
        this.notices = notices;
    }

    /**
     * Runs a script, in which every error is terminating, and returns its output as UTF-8 with one character for each
     * byte.
     *
     * @param script contains no text from a user or a host; that goes into {@code variables}
     * @throws IOException with the script's error, if it fails
     */
    public String run(String script, Map<String, String> variables, Duration timeout) throws IOException {
        StringBuilder input = new StringBuilder(encode(script)).append('\n');
        variables.forEach((name, value) ->
                input.append(name).append(':').append(encode(value)).append('\n'));
        SshProcess.Result result = ssh.start(target, COMMAND, notices)
                .finish(out -> out.write(input.toString().getBytes(StandardCharsets.US_ASCII)), timeout);
        Matcher outcome = RESULT.matcher(result.output());
        if (!outcome.find()) {
            throw new IOException((result.exitCode() == SshProcess.CONNECTION_FAILED
                            ? "the ssh connection failed: "
                            : "failed to start PowerShell: ")
                    + result.errors());
        }
        byte[] text = Base64.getMimeDecoder().decode(outcome.group(2));
        if (outcome.group(1).equals("error")) {
            throw new IOException(new String(text, StandardCharsets.UTF_8));
        }
        return new String(text, StandardCharsets.ISO_8859_1);
    }

    /** Starts a program without PowerShell, whose pipelines would change binary data. */
    public SshProcess open(String command) throws IOException {
        return ssh.start(target, command);
    }

    private static String encode(String text) {
        return Base64.getEncoder().encodeToString(text.getBytes(StandardCharsets.UTF_8));
    }
}
