// SPDX-License-Identifier: Apache-2.0
/* verdict.c - the table of which invariants are promised under which hazards */
#include "sim/checks/verdict.h"

#include "sim/checks/checks_impl.h"

/* Two invariants have parts in two classes. I12 limits bytes absolutely, and numbers of entries
 * only in a bounded run. I9 counts from a client's last request in a bounded run, and otherwise
 * from the end of the faults. */
static const struct {
    unsigned suspended_by;
    enum invariant invariants[INVARIANTS]; /* ends with I_NONE */
} verdict_classes[VERDICT_CLASSES] = {
    [VERDICT_ABSOLUTE] = {0, {I1,  I2,  I3,  I4,  I5,  I8,  I11, I12, I13, I14, I15, I17,
                              I18, I19, I20, I21, I22, I23, I25, I26, I27, I32, I33, I38}},
    [VERDICT_CLIENTS] = {HAZARD_DISHONESTY | HAZARD_LONG_ABSENCE,
                         {I28, I29, I35, I37, I39, I40, I41, I42, I43, I44}},
    [VERDICT_BOUNDED] = {HAZARD_DISHONESTY | HAZARD_LONG_ABSENCE | HAZARD_SEVERE_FAULTS |
                             HAZARD_POOR_RESOURCES,
                         {I7, I9, I10, I12, I24, I34, I36, I45, I46, I47, I48}},
    [VERDICT_RECOVERY] = {0, {I6, I9, I16, I30, I31}},
};

bool verdict_judges_class(const struct world *world, enum verdict_class which)
{
    return (world->checks->hazards & verdict_classes[which].suspended_by) == 0;
}

void verdict_set_hazards(struct world *world, unsigned hazards)
{
    bool *is_unjudged = world->checks->is_unjudged;

    world->checks->hazards = hazards;
    for (enum invariant i = I1; i < INVARIANTS; i++)
        is_unjudged[i] = true;
    for (enum verdict_class i = 0; i < VERDICT_CLASSES; i++)
        for (const enum invariant *it = verdict_classes[i].invariants; *it != I_NONE; it++)
            is_unjudged[*it] &= !verdict_judges_class(world, i);
}
