package io.skep.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.lang.classfile.constantpool.MemberRefEntry;
import java.lang.classfile.constantpool.PoolEntry;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;

/** Keeps {@code MountData} the only class that decides what a mount holds. */
final class MountClassificationTest {
    private static final Pattern RAW_ACCESS =
            Pattern.compile("io/skep/wire/Mount(\\$\\w+|OrBuilder)*\\.get(Type|DriverConfig)\\w*");

    private static final Set<String> READERS = Set.of(
            "MountData",
            // Who may mount it?
            "AuthorizedView",
            "MountPolicy",
            // Is the spec valid?
            "AdoptionCheck",
            "ServiceTemplateValidator",
            "ServiceValidation",
            "VolumeLabels",
            // Can a node mount it?
            "BindSources",
            "NodeFilters",
            "NodeRequirement",
            "WindowsLimit",
            "WindowsWarnings",
            // Which name does it use? Its package comes before that of MountData.
            "RenamedVolumes");

    private static final Pattern LIST_ACCESS =
            Pattern.compile("io/skep/wire/ContainerSpec(\\$Builder|OrBuilder)?\\.getMounts(OrBuilder)?(List)?");

    /** The classes outside the package of {@code MountData} that may read a spec's list of mounts. */
    private static final Set<String> LIST_READERS = Set.of(
            // Who may mount it?
            "PrivilegedVolumes",
            "ServicePolicy",
            // Is the spec valid?
            "AdoptionCheck",
            "BackupLabels",
            "ServiceTemplateValidator",
            "ServiceValidation",
            "ShippedFileLabels",
            // Can a node mount it?
            "BindSources",
            "NodeFilters",
            "NodeRequirement",
            "WindowsWarnings",
            // These compare or rewrite the entries of specs.
            "ListOrder",
            "ProjectBinds",
            "RehearsalState",
            "VolumePinner",
            "VolumeWarnings",
            // These skip the classification, to save time.
            "DataPlace",
            "DataUsers",
            // Their package comes before that of MountData.
            "ConvertedBinds",
            "FormerServices",
            "HostOptionSupport",
            "NearGroups",
            "ObjectLabels",
            "RenamedVolumes",
            "WindowsLimit");

    @Test
    void noOtherClassReadsTheTypeOrDriverOfAMount() throws IOException {
        assertThat(users(RAW_ACCESS, _ -> true))
                .as("ask MountData.of(mount) what a mount holds")
                .contains("MountData")
                .isSubsetOf(READERS);
    }

    @Test
    void noOtherClassReadsTheListOfMounts() throws IOException {
        assertThat(users(LIST_ACCESS, file -> !file.toString().contains("/control/data/mount/")))
                .as("ask MountData.declared(spec) for the mounts, and remove the classes that no longer read them")
                .isEqualTo(LIST_READERS);
    }

    /** Returns the classes of the control plane that use a matching member. */
    private static Set<String> users(Pattern members, Predicate<Path> included) throws IOException {
        Set<String> users = new TreeSet<>();
        for (String module : List.of("cluster/control", "server/backup")) {
            for (Path file : Checkout.files(Checkout.ROOT.resolve(module).resolve("target/classes"), ".class")) {
                for (PoolEntry entry : ClassFile.of().parse(file).constantPool()) {
                    if (entry instanceof MemberRefEntry member
                            && members.matcher(member.owner().asInternalName() + "."
                                            + member.name().stringValue())
                                    .matches()
                            && included.test(file)) {
                        users.add(String.valueOf(file.getFileName()).split("[$.]", 2)[0]);
                    }
                }
            }
        }
        return users;
    }
}
