package io.skep.common.label;

/**
 * What an operator needs to set a label on one of its objects.
 *
 * @param grant the kind of {@code --allow} for {@link Rule#GRANT}, otherwise empty
 */
public record LabelAccess(Rule rule, String grant) {
    static final LabelAccess OPERATOR = new LabelAccess(Rule.OPERATOR, "");
    static final LabelAccess SCOPE = new LabelAccess(Rule.SCOPE, "");
    static final LabelAccess ADMIN = new LabelAccess(Rule.ADMIN, "");

    /** {@link #GRANT} and {@link #SCOPE} depend on the label's value, so each such label has its own policy. */
    public enum Rule {
        /** Nothing more. */
        OPERATOR,
        /** A grant that covers the value. */
        GRANT,
        /** A role on the objects that the value refers to. */
        SCOPE,
        /** An operator cannot set it. */
        ADMIN
    }

    static LabelAccess grant(String kind) {
        return new LabelAccess(Rule.GRANT, kind);
    }
}
