package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Runs {@code install.ps1} in PowerShell on Linux, with this system's curl, tar and launcher, and without a registry.
 */
@Tag("privileged")
@Order(Integer.MAX_VALUE)
final class WindowsInstallerTest {
    private static final Path PWSH =
            Path.of(System.getProperty("skep.newer.docker")).resolveSibling("powershell/bin/pwsh");
    private static final String INSTALL =
            "& ([scriptblock]::Create((irm $env:URL/install.ps1))) $env:URL -NoModifyPath";

    private InstallerLab lab;

    @BeforeAll
    static void requirePowerShell() {
        assumeTrue(Files.exists(PWSH), "PowerShell is missing; bin/test installs it if micromamba is on the PATH");
    }

    @BeforeEach
    void serve(@TempDir Path directory) throws IOException {
        lab = new InstallerLab(directory);
        lab.asRoot("""
                mkdir System32
                cp -P tools/curl System32/curl.exe
                printf '#!/bin/sh\\ntar "$@" --exclude=skep.cmd --transform=s,bin/skep$,bin/skep.cmd,\\n' >System32/tar.exe
                chmod +x System32/tar.exe
                """);
    }

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void installsFromAUrlAndUpgradesFromADirectory() throws IOException {
        lab.rewrite("install.ps1 SHA256SUMS VERSION skep-client.tar.gz", "cat");

        String output = powerShell(INSTALL + """

                "found: $((Get-Command skep.cmd).Source)"
                "source: $(Get-Content Programs/skep-client/release/source)"
                & '../the release/install.ps1' -NoModifyPath
                """);

        Path client = lab.home().resolve("Programs/skep-client");
        assertThat(output).contains("Installed skep ", "found: " + client + "/bin/skep.cmd", "source: " + lab.url());
        assertThat(client.resolve("release/source")).hasContent(lab.release().toString());
        assertThat(client.resolve("release/SHA256SUMS"))
                .hasSameBinaryContentAs(lab.release().resolve("SHA256SUMS"));
        assertThat(lab.home().resolve("Programs")).isDirectoryNotContaining("glob:**/skep-client.*");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            install.ps1        | head -n -1   | Missing closing
            SHA256SUMS         | head -n -1   | SHA256SUMS is truncated
            skep-client.tar.gz | head -c 9999 | skep-client.tar.gz does not match its checksum
            """)
    void installsNothingFromADamagedRelease(String file, String filter, String error) throws IOException {
        lab.rewrite(file, filter);

        assertThat(powerShell("try { " + INSTALL + " } catch { $_.Exception.Message }"))
                .contains(error);
        assertThat(lab.userFiles()).noneMatch(path -> path.contains("/Programs/"));
    }

    private String powerShell(String script) throws IOException {
        Files.writeString(lab.home().resolve("session.ps1"), script);
        return lab.asUser("""
                export LOCALAPPDATA="$HOME" SystemRoot="$HOME/.." JAVA_HOME='%s'
                export DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1 POWERSHELL_TELEMETRY_OPTOUT=1 POWERSHELL_UPDATECHECK=Off
                '%s' -NoProfile -NonInteractive -File session.ps1
                """.formatted(System.getProperty("java.home"), PWSH)).expect();
    }
}
