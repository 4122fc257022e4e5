package io.skep.provision.host;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.zip.GZIPOutputStream;
import org.apache.commons.compress.archivers.ar.ArArchiveEntry;
import org.apache.commons.compress.archivers.ar.ArArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The build and the glibc requirement that are read from a package file. */
final class SkepPackageTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            tar.gz | libc6 (>= 2.38), bash | 2.36      | true
            tar    | bash, libc6 (>= 2.38) | 2.9       | true
            tar.gz | libc6 (>= 2.38), bash | 2.38      | false
            tar.gz | libc6 (>= 2.38), bash | 2.40.9000 | false
            tar.gz | libc6 (>= 2.3.4)      | 2.17      | false
            tar.gz | libc6 (>= 2.38), bash | ``        | false
            tar.gz | bash                  | 2.17      | false
            """)
    void readsADebianPackage(String format, String depends, String installed, boolean tooOld, @TempDir Path directory)
            throws IOException {
        try (var deb = new ArArchiveOutputStream(Files.newOutputStream(directory.resolve("skep-arm64.deb")))) {
            add(deb, "debian-binary", "2.0\n".getBytes(UTF_8));
            add(
                    deb,
                    "control." + format,
                    tar(format, "./control", "Package: skep\nVersion: 0.1.0~7\nDepends: " + depends + "\n"));
            add(deb, "data." + format, tar(format, "./usr/lib/skep/packed/7/lib", ""));
        }
        SkepPackage file = SkepPackage.find(directory).getFirst();

        assertThat(file.version()).isEqualTo(new SkepVersion("0.1.0-SNAPSHOT", "7"));
        assertThat(file.glibcProblem(installed) != null).isEqualTo(tooOld);
    }

    @Test
    void readsTheSymbolsOfAnArchive(@TempDir Path directory) throws IOException {
        Files.write(
                directory.resolve("skep-x64.tar.gz"),
                tar(
                        "tar.gz",
                        "skep/program/7/java/lib/libjava.so",
                        "GLIBC_2.38\0GLIBC_2.4",
                        "skep/program/7/lib/daemon-0.2.0.jar",
                        "",
                        "skep/program/7/java/bin/java",
                        "GLIBC_2.2.5"));
        SkepPackage file = SkepPackage.find(directory).getFirst();

        assertThat(file.version()).isEqualTo(new SkepVersion("0.2.0", "7"));
        assertThat(file.glibcProblem("2.36")).contains("needs 2.38");
        assertThat(file.glibcProblem("musl")).contains("needs glibc");
        assertThat(file.glibcProblem("2.38")).isNull();
    }

    private static void add(ArArchiveOutputStream deb, String name, byte[] content) throws IOException {
        deb.putArchiveEntry(new ArArchiveEntry(name, content.length));
        deb.write(content);
        deb.closeArchiveEntry();
    }

    private static byte[] tar(String format, String... namesAndContents) throws IOException {
        var bytes = new ByteArrayOutputStream();
        try (var tar = new TarArchiveOutputStream(format.equals("tar") ? bytes : new GZIPOutputStream(bytes))) {
            for (int i = 0; i < namesAndContents.length; i += 2) {
                String content = namesAndContents[i + 1];
                var entry = new TarArchiveEntry(namesAndContents[i]);
                entry.setSize(content.length());
                tar.putArchiveEntry(entry);
                tar.write(content.getBytes(UTF_8));
                tar.closeArchiveEntry();
            }
        }
        return bytes.toByteArray();
    }
}
