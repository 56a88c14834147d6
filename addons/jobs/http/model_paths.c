// SPDX-License-Identifier: Apache-2.0
/* model_paths.c - the paths of the APIs of OpenAI, Anthropic, Ollama, llama.cpp and vLLM */
#include "addons/jobs/http/model_paths.h"

static const char *const reading[] = {
    "/", "/health", "/models", "/api/tags", "/api/ps", "/api/version", "/props", NULL,
};
static const char *const posting[] = {
    "/chat/completions",
    "/completions",
    "/embeddings",
    "/responses",
    "/moderations",
    "/audio/speech",
    "/audio/transcriptions",
    "/audio/translations",
    "/images/generations",
    "/images/edits",
    "/images/variations",
    "/messages",
    "/messages/count_tokens",
    "/api/chat",
    "/api/generate",
    "/api/embed",
    "/api/embeddings",
    "/api/show",
    "/completion",
    "/embedding",
    "/infill",
    "/rerank",
    "/reranking",
    "/score",
    "/tokenize",
    "/detokenize",
    "/apply-template",
    "/responses/input_tokens",
    NULL,
};

static const char *const managing[] = {"/api/pull", "/api/push",   "/api/create",
                                       "/api/copy", "/api/delete", NULL};

struct span model_path_unversioned(struct span path)
{
    bool is_versioned = path.len >= 4 && memcmp(path.data, "/v1/", 4) == 0;

    return is_versioned ? span_of(path.data + 3, path.len - 3) : path;
}

static bool path_is_among(struct span path, const char *const *paths)
{
    path = model_path_unversioned(path);
    for (; *paths != NULL; paths++)
        if (span_equal(path, span_of_text(*paths)))
            return true;
    return false;
}

bool model_path_is_inference(struct span path)
{
    return path_is_among(path, posting);
}

bool model_path_is_management(struct span path)
{
    return path_is_among(path, managing);
}

bool model_path_is_status(struct span path)
{
    return path_is_among(path, reading);
}
