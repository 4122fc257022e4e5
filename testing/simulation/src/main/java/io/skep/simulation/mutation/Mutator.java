package io.skep.simulation.mutation;

import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassModel;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeModel;
import java.lang.classfile.Label;
import java.lang.classfile.MethodModel;
import java.lang.classfile.Opcode;
import java.lang.classfile.TypeKind;
import java.lang.classfile.instruction.BranchInstruction;
import java.lang.classfile.instruction.FieldInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.classfile.instruction.LineNumber;
import java.lang.classfile.instruction.StackInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDescs;
import java.lang.constant.MethodTypeDesc;
import java.util.ArrayList;
import java.util.List;

/**
 * Compiles all mutants of a class into it at once, each behind the {@link MutantSwitch} (mutant schemata), so that one
 * warm JVM can try one after the other. A mutant forces a condition, or leaves out a call or the assignment of a field.
 */
final class Mutator {
    private static final ClassDesc SWITCH = ClassDesc.of(MutantSwitch.class.getName());
    private static final MethodTypeDesc RUNS = MethodTypeDesc.of(ConstantDescs.CD_boolean, ConstantDescs.CD_int);
    private static final MethodTypeDesc JUMPS = RUNS.insertParameterTypes(0, ConstantDescs.CD_boolean);

    private final ClassFile classFile =
            ClassFile.of(ClassFile.ClassHierarchyResolverOption.of(ClassHierarchyResolver.defaultResolver()
                    .orElse(ClassHierarchyResolver.ofResourceParsing(Mutator.class.getClassLoader()))
                    .cached()));

    private final List<String> mutants = new ArrayList<>();

    /** Returns a line for each mutant so far, in the order of their numbers: {@code module/Class:line what}. */
    List<String> mutants() {
        return mutants;
    }

    byte[] mutate(byte[] original) {
        ClassModel model = classFile.parse(original);
        String source = model.thisClass().asInternalName().replaceAll("^io/skep/(\\w+/)(?:\\w+/)*(\\w+).*", "$1$2");
        return classFile.transformClass(model, (type, member) -> {
            if (member instanceof MethodModel method && !method.methodName().equalsString("<clinit>")) {
                boolean constructs = method.methodName().equalsString("<init>");
                type.transformMethod(method, (builder, part) -> {
                    if (part instanceof CodeModel code) {
                        builder.withCode(out -> mutate(code.elementList(), out, source, constructs));
                    } else {
                        builder.with(part);
                    }
                });
            } else {
                type.with(member);
            }
        });
    }

    private void mutate(List<CodeElement> code, CodeBuilder out, String source, boolean constructs) {
        String place = source;
        int conditions = 0;
        for (int i = 0; i < code.size(); i++) {
            CodeElement element = code.get(i);
            boolean dropsResult = i + 1 < code.size()
                    && code.get(i + 1) instanceof StackInstruction next
                    && (next.opcode() == Opcode.POP || next.opcode() == Opcode.POP2);
            if (element instanceof LineNumber line) {
                place = source + ":" + line.line();
                conditions = 0;
            }
            if (element instanceof BranchInstruction jump
                    && jump.opcode() != Opcode.GOTO
                    && jump.opcode() != Opcode.GOTO_W) {
                force(out, jump, place + " condition " + ++conditions);
            } else if (element instanceof InvokeInstruction call && isStatement(call, dropsResult)) {
                leaveOut(out, call, place + " without the call of " + call.name());
            } else if (element instanceof FieldInstruction field && field.opcode() == Opcode.PUTFIELD && !constructs) {
                leaveOut(
                        out,
                        field,
                        List.of(ConstantDescs.CD_Object, field.typeSymbol()),
                        ConstantDescs.CD_void,
                        place + " without the assignment of " + field.name());
            } else {
                out.with(element);
            }
        }
    }

    private static boolean isStatement(InvokeInstruction call, boolean dropsResult) {
        return (dropsResult || call.typeSymbol().returnType().equals(ConstantDescs.CD_void))
                && !call.name().equalsString("<init>")
                && !call.name().equalsString("requireNonNull")
                && !call.owner().asInternalName().startsWith("org/slf4j/");
    }

    private void force(CodeBuilder out, BranchInstruction jump, String what) {
        Label taken = out.newLabel();
        Label decided = out.newLabel();
        out.branch(jump.opcode(), taken)
                .iconst_0()
                .goto_(decided)
                .labelBinding(taken)
                .iconst_1()
                .labelBinding(decided);
        out.loadConstant(mutants.size()).invokestatic(SWITCH, "jumps", JUMPS).ifne(jump.target());
        mutants.add(what + " always jumps");
        mutants.add(what + " never jumps");
    }

    private void leaveOut(CodeBuilder out, InvokeInstruction call, String what) {
        List<ClassDesc> operands = new ArrayList<>(call.typeSymbol().parameterList());
        if (call.opcode() != Opcode.INVOKESTATIC) {
            operands.addFirst(ConstantDescs.CD_Object);
        }
        leaveOut(out, call, operands, call.typeSymbol().returnType(), what);
    }

    private void leaveOut(
            CodeBuilder out, CodeElement instruction, List<ClassDesc> operands, ClassDesc result, String what) {
        out.loadConstant(mutants.size()).invokestatic(SWITCH, "runs", RUNS);
        mutants.add(what);
        out.ifThenElse(runs -> runs.with(instruction), skips -> {
            for (ClassDesc operand : operands.reversed()) {
                skips.with(StackInstruction.of(TypeKind.from(operand).slotSize() == 2 ? Opcode.POP2 : Opcode.POP));
            }
            // The next instruction drops the result.
            switch (TypeKind.from(result).asLoadable()) {
                case VOID -> {}
                case REFERENCE -> skips.aconst_null();
                case LONG -> skips.lconst_0();
                case DOUBLE -> skips.dconst_0();
                case FLOAT -> skips.fconst_0();
                default -> skips.iconst_0();
            }
        });
    }
}
