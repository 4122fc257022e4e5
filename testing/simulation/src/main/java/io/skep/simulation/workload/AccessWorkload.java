package io.skep.simulation.workload;

import io.skep.common.label.StackLabels;
import io.skep.wire.Access;
import io.skep.wire.AccessRule;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Annotations;
import io.skep.wire.ApiCaller;
import io.skep.wire.Command;
import io.skep.wire.UpdateAccess;
import java.util.List;
import java.util.Random;

/** Generates users with client certificates, and random changes to their access rules. */
public final class AccessWorkload {
    private static final List<String> STACKS = List.of("shop", "bank");
    private static final List<ApiCaller> ALL = List.of(
            ApiCaller.newBuilder().setName("anna").addGroups("shop").build(),
            ApiCaller.newBuilder().setName("otto").addGroups("bank").build(),
            ApiCaller.newBuilder()
                    .setName("vera")
                    .addGroups("shop")
                    .addGroups("bank")
                    .build());
    private static final List<String> SUBJECTS = List.of("anna", "otto", "vera", "group:shop", "group:bank");

    private AccessWorkload() {}

    /** Returns a random access control change. It enables access control first, and rarely disables it. */
    public static UpdateAccess change(Access access, Random random) {
        if (!access.getEnabled() || random.nextInt(12) == 0) {
            return UpdateAccess.newBuilder().setEnabled(!access.getEnabled()).build();
        }
        if (access.getRulesCount() > 0 && random.nextInt(5) < 3) {
            AccessRule ends = access.getRules(random.nextInt(access.getRulesCount()));
            return UpdateAccess.newBuilder().setRevoke(ends.getSubject()).build();
        }
        Role role = random.nextInt(6) == 0 ? Role.ADMIN : random.nextInt(5) == 0 ? Role.VIEWER : Role.OPERATOR;
        AccessRule.Builder rule = AccessRule.newBuilder()
                .setSubject(SpecGenerator.pickOne(SUBJECTS, random))
                .setRole(role);
        if (role != Role.ADMIN && random.nextBoolean()) {
            rule.addStacks(SpecGenerator.pickOne(STACKS, random));
        }
        return UpdateAccess.newBuilder().setGrant(rule).build();
    }

    /** Sets a random caller on a command, and puts any object that it creates in a random stack. */
    public static void sign(Command.Builder command, Random random) {
        command.setCaller(SpecGenerator.pickOne(ALL, random));
        String stack = SpecGenerator.pickOne(STACKS, random);
        switch (command.getKindCase()) {
            case CREATE_SERVICE ->
                put(stack, command.getCreateServiceBuilder().getSpecBuilder().getAnnotationsBuilder());
            case CREATE_SECRET ->
                put(stack, command.getCreateSecretBuilder().getSpecBuilder().getAnnotationsBuilder());
            case CREATE_CONFIG ->
                put(stack, command.getCreateConfigBuilder().getSpecBuilder().getAnnotationsBuilder());
            default -> {
                // The command concerns an existing object, or one that belongs to no stack.
            }
        }
    }

    private static void put(String stack, Annotations.Builder annotations) {
        annotations.setName(stack + "_" + annotations.getName()).putLabels(StackLabels.NAMESPACE, stack);
    }
}
