/** Access rules and the audit log. */
@NullMarked
package io.skep.apitypes.access;

import org.jspecify.annotations.NullMarked;
