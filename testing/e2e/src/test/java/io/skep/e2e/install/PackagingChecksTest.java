package io.skep.e2e.install;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests the checks of {@code bin/package}: licenses, symbol versions and the release URL. */
class PackagingChecksTest {
    @TempDir
    private Path directory;

    @ParameterizedTest
    @CsvSource({
        "stranger-1.0.jar, its license is unknown",
        "guava-extras-1.0.jar, its license is unknown",
        "slf4j-api-9.0.jar, it contains no license text"
    })
    void rejectsAJarWithoutALicense(String name, String cause) throws IOException {
        String jar = jar(name, "org/example/Main.class", "");

        assertThat(run("lib/license-notices", jar).expectFailure()).contains(name, cause, "packaging/licenses");
    }

    @Test
    void copiesTheNoticesInAJar() throws IOException {
        String jar = jar("commons-io-9.0.jar", "META-INF/NOTICE.txt", "Copyright [the] $authors");

        assertThat(run("lib/license-notices", jar).expect())
                .contains("commons-io-9.0.jar: Apache-2.0", "Copyright [the] $authors", "TERMS AND CONDITIONS");
    }

    @Test
    void recognizesSkepsOwnJarsByContent() throws IOException {
        String jar = jar("anything.jar", "io/skep/Main.class", "");

        assertThat(run("lib/license-notices", jar).expect()).doesNotContain("anything.jar");
    }

    @ParameterizedTest
    @ValueSource(strings = {"GLIBC_2.36", "GLIBC_ABI_DT_RELR", "GLIBCXX_3.4.31", "CXXABI_1.3.15"})
    void rejectsANewerSymbolVersion(String version) throws IOException {
        String strings = "\0GLIBC_2.4\0" + version + "\0";
        Files.writeString(directory.resolve("libplain.so"), strings);
        jar("native.jar", "linux/libinner.so", strings);

        assertThat(run("lib/check-symbols", directory.toString()).expectFailure())
                .contains("libplain.so needs " + version, "native.jar needs " + version);
    }

    @Test
    void acceptsTheSymbolVersionsOfTheOldestSystem() throws IOException {
        Files.writeString(directory.resolve("libplain.so"), "\0GLIBC_2.4\0GLIBC_2.35\0GLIBCXX_3.4.30\0");

        assertThat(run("lib/check-symbols", directory.toString()).expect()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"localhost/skep", "http://localhost/it's", "http://localhost/a?b&c", "http://localhost/$a"})
    void rejectsAUrlThatTheInstallersCannotUse(String url) {
        assertThat(run("package", "--url=" + url).expectFailure()).contains("invalid --url");
    }

    @Test
    void aProgramForGlibc238RunsWithTheOlderFunctions() {
        String program = linkWithGlibc238("__isoc23_strtol");
        run("lib/check-symbols", directory.toString()).expectFailure();

        run("lib/older-glibc", program).expect();

        run("lib/check-symbols", directory.toString()).expect();
        assertThat(Shell.run(program).status()).isEqualTo(42);
    }

    @Test
    void aProgramThatNeedsANewFunctionStaysUnchanged() throws IOException {
        Path program = Path.of(linkWithGlibc238("strlcpy"));
        byte[] before = Files.readAllBytes(program);

        run("lib/older-glibc", program.toString()).expect();

        assertThat(program).hasBinaryContent(before);
    }

    /** Links a program against the symbol table of a newer glibc than this machine may have. */
    private String linkWithGlibc238(String function) {
        Shell.run("bash", "-ec", """
                cd "$0"
                echo "void _exit() {} void __isoc23_sscanf() {} void $1() {}" >libc.c
                [ "$HOSTTYPE" = x86_64 ] && oldest=2.2.5 || oldest=2.17
                echo "GLIBC_$oldest { _exit; }; GLIBC_2.38 { __isoc23_sscanf; $1; };" >versions
                gcc -fno-builtin -nostdlib -shared -Wl,-soname,libc.so.6,--version-script,versions -o libc.so libc.c
                cat >program.c <<END
                void _exit(int);
                int __isoc23_sscanf(char *, char *, ...);
                long $1(char *, char **, int);
                __attribute__((force_align_arg_pointer)) void _start() {
                  int number;
                  __isoc23_sscanf("40", "%d", &number);
                  _exit(number + $1("2", 0, 10));
                }
                END
                gcc -w -fno-builtin -fno-stack-protector -nostdlib -o program program.c libc.so
                rm libc.so
                """, directory.toString(), function).expect();
        return directory.resolve("program").toString();
    }

    private String jar(String name, String entry, String content) throws IOException {
        Path jar = directory.resolve(name);
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(jar))) {
            out.putNextEntry(new ZipEntry(entry));
            out.write(content.getBytes(UTF_8));
        }
        return jar.toString();
    }

    private static Shell.Result run(String script, String argument) {
        return Shell.run(Path.of(EngineKind.skepd()).resolveSibling(script).toString(), argument);
    }
}
